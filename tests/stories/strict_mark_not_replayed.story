# b and c are both on timeline 2. b's catalog has the mark of the promotion that began it; c has not replayed all, so that
# the mark may still come, or another one: it does not count for b.
cluster quorum=majority ttl=10s sync=quorum count=1 strict=yes
  a primary 0/5000 tl=2 sync='ANY 1 ("b", "c")'
  b standby 0/5000 tl=2 mark=m2:2:3 sync='ANY 1 ("a", "c")' follows a
  c standby 0/5000 tl=2 sync='ANY 1 ("a", "b")' follows a replayed=0/4000
agent a lease held term=3 votes=a,b,c
at 3s a silent
at 3s c detached
at 14s agent b lease held term=4 votes=b,c
at 14s ask b
at 15s c replayed=0/5000
at 15s ask b
----
at 14s ask b: nothing
    no_primary
    standbys_missing  b  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
  keeps the lease above term 4
  fence in 7s
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  b  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
    -  c  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
at 15s ask b: promote b
    no_primary
    standbys_enough  b  in_hand 2, needed 2, names 'ANY 1 ("b", "c")'
    only_standby     b  timeline 2, lsn 0/5000
  seeks the lease above term 4
  fence in 7s
  says can_promise
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    0  b  only_standby      timeline 2, lsn 0/5000
    -  c  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
