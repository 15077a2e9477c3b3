# Two promotions began timeline 2, one by c and one by b. While a is out of view, either of them may have acknowledged
# commits together with it, so neither is promoted. Once a is seen without both histories, nothing was acknowledged after
# either promotion, and the node with the most WAL is the best.
cluster quorum=majority ttl=10s sync=quorum count=1 strict=yes
  a standby 0/4000 tl=1
  b standby 0/4000 tl=1
  c primary 0/5000 tl=2 mark=m1:2:4 sync='ANY 1 ("a", "b")'
agent c lease held term=4 votes=a,b,c
at 1s ask c
at 2s agent c lease none
at 2s c standby 0/5000 tl=2 mark=m1:2:4
at 2s a silent
at 2s b standby 0/6000 tl=2 mark=m2:2:3
at 14s agent c lease held term=6 votes=b,c
at 14s ask c
at 15s a standby 0/4000 tl=1
at 15s ask c
----
at 1s ask c: nothing
    lease_held         c  votes 3, needed 2, left 10s
    primary_healthy    c
    sync_strict_holds  c  names 'ANY 1 ("a", "b")'
  keeps the lease above term 4
  fence in 7s
  says can_promise
  look again in 7s
at 14s ask c: nothing
    no_primary
    standbys_missing  c  in_hand 1, needed 2, names 'ANY 1 ("a", "b")'
  keeps the lease above term 6
  fence in 7s
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  b  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("a", "b")'
    -  c  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("a", "b")'
at 15s ask c: nothing
    no_primary
    standbys_enough  b  in_hand 2, needed 2, names 'ANY 1 ("a", "b")'
    better_standby   c  timeline 2, lsn 0/5000, best b, best_timeline 2, best_lsn 0/6000
  holds no vote
  says can_promise
  look again in 50ms
  candidates
    -  a  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("a", "b")'
    0  b  best_standby      timeline 2, lsn 0/6000
    1  c  better_standby    timeline 2, lsn 0/5000, best b, best_timeline 2, best_lsn 0/6000
