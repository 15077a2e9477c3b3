# strict, one of two: c was started and has not replayed its own WAL yet. b has less than c has acknowledged, and replayed
# more than c shows: c is not in hand, and b is not promoted. Once c shows all it has, it is c's turn.
cluster quorum=majority ttl=10s sync=quorum count=1 strict=yes
  a primary 0/5000 sync='ANY 1 ("b", "c")'
  b standby 0/4800 sync='ANY 1 ("a", "c")' detached
  c standby 0/4500 sync='ANY 1 ("a", "b")' detached replaying
agent a lease held term=3 votes=a,b,c
at 1s a silent
at 1s b vote=free
at 1s c vote=free
at 13s agent b lease held term=4 votes=b,c
at 13s ask b
at 14s c standby 0/5000
at 14s ask b
----
at 13s ask b: nothing
    no_primary
    standbys_missing  b  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
  keeps the lease above term 4
  fence in 7s
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  b  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
    -  c  position_unknown
at 14s ask b: nothing
    no_primary
    standbys_enough   c  in_hand 2, needed 2, names 'ANY 1 ("b", "c")'
    standbys_missing  b  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
  holds no vote
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  b  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
    0  c  only_standby      timeline 1, lsn 0/5000
