# strict, one of two: an acknowledged commit is on a and besides on b or c, so both standbys must be seen to know the
# furthest. They are. The winner is promoted once the other one has left the old primary, which might wake up: detached,
# or already waiting for the winner. A walreceiver that runs may still be the one of before.
cluster quorum=majority ttl=10s sync=quorum count=1 strict=yes
  a primary 0/5000 sync='ANY 1 ("b", "c")'
  b standby 0/5000 sync='ANY 1 ("a", "c")' follows a
  c standby 0/4F00 sync='ANY 1 ("a", "b")' follows a
agent a lease held term=3 votes=a,b,c
at 3s a silent
at 5s b vote=free
at 5s c vote=free
at 14s agent b lease held term=4 votes=b,c
at 14s ask b
at 14s ask c
at 14100ms c detached
at 14100ms ask c
at 14100ms ask b
at 14200ms c follows a waiting
at 14200ms ask b
at 14300ms c follows b waiting
at 14300ms ask b
at 14400ms c follows b
at 14400ms ask b
----
at 14s ask b: nothing
    no_primary
    standbys_enough    b  in_hand 2, needed 2, names 'ANY 1 ("b", "c")'
    only_standby       b  timeline 1, lsn 0/5000
    standbys_attached     parted 1, needed 2
  seeks the lease above term 4
  fence in 7s
  says can_promise
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    0  b  only_standby      timeline 1, lsn 0/5000
    -  c  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
at 14s ask c: detach c
    gives_way_to_candidate  b  term 4
  holds no vote
  says can_promise
at 14100ms ask c: nothing
    no_primary
    standbys_enough   b  in_hand 2, needed 2, names 'ANY 1 ("b", "c")'
    standbys_missing  c  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
  holds no vote
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    0  b  only_standby      timeline 1, lsn 0/5000
    -  c  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
at 14100ms ask b: promote b
    no_primary
    standbys_enough  b  in_hand 2, needed 2, names 'ANY 1 ("b", "c")'
    only_standby     b  timeline 1, lsn 0/5000
  seeks the lease above term 4
  fence in 7s
  says can_promise
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    0  b  only_standby      timeline 1, lsn 0/5000
    -  c  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
at 14200ms ask b: nothing
    no_primary
    standbys_enough    b  in_hand 2, needed 2, names 'ANY 1 ("b", "c")'
    only_standby       b  timeline 1, lsn 0/5000
    standbys_attached     parted 1, needed 2
  seeks the lease above term 4
  fence in 7s
  says can_promise
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    0  b  only_standby      timeline 1, lsn 0/5000
    -  c  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
at 14300ms ask b: nothing
    no_primary
    standbys_enough    b  in_hand 2, needed 2, names 'ANY 1 ("b", "c")'
    only_standby       b  timeline 1, lsn 0/5000
    standbys_attached     parted 1, needed 2
  seeks the lease above term 4
  fence in 7s
  says can_promise
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    0  b  only_standby      timeline 1, lsn 0/5000
    -  c  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
at 14400ms ask b: promote b
    no_primary
    standbys_enough  b  in_hand 2, needed 2, names 'ANY 1 ("b", "c")'
    only_standby     b  timeline 1, lsn 0/5000
  seeks the lease above term 4
  fence in 7s
  says can_promise
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    0  b  only_standby      timeline 1, lsn 0/5000
    -  c  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
