# strict, two of four: the primary and one standby are lost together. The three that are left surely have every commit.
cluster quorum=majority ttl=10s sync=quorum count=2 strict=yes
  a primary 0/5000 sync='ANY 2 ("b", "c", "d", "e")'
  b standby 0/5000 sync='ANY 2 ("a", "c", "d", "e")' detached
  c standby 0/4F00 sync='ANY 2 ("a", "b", "d", "e")' detached
  d standby 0/4F00 sync='ANY 2 ("a", "b", "c", "e")' detached
  e standby 0/5000 sync='ANY 2 ("a", "b", "c", "d")' detached
at 1s a silent
at 1s e silent
at 13s agent b lease held term=4 votes=b,c,d
at 13s ask b
at 14s cluster count=1
at 14s ask b
----
at 13s ask b: promote b
    no_primary
    standbys_enough  b  in_hand 3, needed 3, names 'ANY 2 ("b", "c", "d", "e")'
    only_standby     b  timeline 1, lsn 0/5000
  seeks the lease above term 4
  fence in 7s
  says can_promise
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    0  b  only_standby      timeline 1, lsn 0/5000
    -  c  standbys_missing  in_hand 2, needed 3, names 'ANY 2 ("b", "c", "d", "e")'
    -  d  standbys_missing  in_hand 2, needed 3, names 'ANY 2 ("b", "c", "d", "e")'
    -  e  not_accepting     reach silent, message 'timeout expired'
at 14s ask b: set_sync_names b 'ANY 1 ("a", "c", "d", "e")'
    sync_not_ready    b  from 'ANY 2 ("a", "c", "d", "e")', to 'ANY 1 ("a", "c", "d", "e")'
    no_primary
    standbys_missing  b  in_hand 3, needed 4, names 'ANY 2 ("b", "c", "d", "e")'
  keeps the lease above term 4
  fence in 7s
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  b  standbys_missing  in_hand 3, needed 4, names 'ANY 2 ("b", "c", "d", "e")'
    -  c  standbys_missing  in_hand 2, needed 4, names 'ANY 2 ("b", "c", "d", "e")'
    -  d  standbys_missing  in_hand 2, needed 4, names 'ANY 2 ("b", "c", "d", "e")'
    -  e  not_accepting     reach silent, message 'timeout expired'
