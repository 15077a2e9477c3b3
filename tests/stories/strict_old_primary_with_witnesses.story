# strict, two witnesses: a led long ago. b and c have gone on without it, and are gone. a returns alone: with the witnesses
# it has a majority of the votes, and it was the last primary that its own agent saw, but what b acknowledged is on b and c.
cluster quorum=majority ttl=10s sync=quorum count=1 strict=yes
  a primary 0/5000 sync='ANY 1 ("b", "c")'
  b standby 0/5000 sync='ANY 1 ("a", "c")' follows a
  c standby 0/5000 sync='ANY 1 ("a", "b")' follows a
  v witness
  w witness
agent a lease held term=3 votes=a,b,c,v,w
at 1s ask a
at 2s agent a lease none
at 2s a standby 0/5000
at 2s b silent
at 2s c silent
at 20s agent a lease held term=9 votes=a,v,w
at 20s ask a
at 21s c standby 0/5000 tl=1
at 21s ask a
----
at 1s ask a: mark a
    lease_held       a  votes 5, needed 3, left 10s
    primary_healthy  a
    mark_missing     a
    sync_right       a  names 'ANY 1 ("b", "c")'
  keeps the lease above term 3
  fence in 7s
  says can_promise
  look again in 7s
at 20s ask a: nothing
    no_primary
    standbys_missing  a  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
  keeps the lease above term 9
  fence in 7s
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
    -  b  not_accepting     reach silent, message 'timeout expired'
    -  c  not_accepting     reach silent, message 'timeout expired'
at 21s ask a: promote a
    no_primary
    standbys_enough  a  in_hand 2, needed 2, names 'ANY 1 ("b", "c")'
    best_standby     a  timeline 1, lsn 0/5000
  seeks the lease above term 9
  fence in 7s
  says can_promise
  look again in 50ms
  candidates
    0  a  best_standby    timeline 1, lsn 0/5000
    -  b  not_accepting   reach silent, message 'timeout expired'
    1  c  better_standby  timeline 1, lsn 0/5000, best a, best_timeline 1, best_lsn 0/5000
