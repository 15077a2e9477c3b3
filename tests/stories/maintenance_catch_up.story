# c is in maintenance and has more WAL than b when the primary is lost. Its promise is needed, and it gives none to a
# candidate that is behind. So b streams from c first, and leads once it has all.
cluster quorum=majority sync=quorum count=1 strict=yes
  a primary 0/6000 tl=2 mark=m3:2:3 sync='ANY 1 ("b", "c")'
  b standby 0/5000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a", "c")'
  c standby 0/6000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a", "b")' maintenance='new disk'
  a says='promises above=3'
  b says='promises above=3'
  c says='promises above=3'
at 1s ask b
at 2s a silent
at 3s c says='promises misses_primary above=3'
at 3s ask b
at 4s b follows c
at 4s ask b
at 4s agent b knows asked=4
at 5s b says='promises misses_primary above=4 promise=4:b wal=3:0/5000'
at 5s ask c
at 6s b standby 0/6000 says='promises misses_primary above=4 promise=4:b wal=3:0/6000'
at 6s ask c
at 7s c says='promises misses_primary above=3 promise=4:b wal=3:0/6000'
at 7s ask b
----
at 1s ask b: nothing
    follows  a
  holds no vote
  says promises above=3
at 3s ask b: follow c
    no_primary
    only_standby  b  timeline 2, lsn 0/5000
  holds no vote
  says promises misses_primary above=3
  look again in 10ms
  candidates
    -  a  not_accepting  reach silent, message 'timeout expired'
    0  b  only_standby   timeline 2, lsn 0/5000
    -  c  nofailover
at 4s ask b: nothing
    no_primary
    only_standby  b  timeline 2, lsn 0/5000
  holds no vote
  promises term 4 to b
  says promises misses_primary above=3
  look again in 50ms
  candidates
    -  a  not_accepting  reach silent, message 'timeout expired'
    0  b  only_standby   timeline 2, lsn 0/5000
    -  c  nofailover
at 5s ask c: nothing
    no_primary
    nofailover  c
  holds no vote
  says promises misses_primary above=3
  look again in 50ms
  candidates
    -  a  not_accepting  reach silent, message 'timeout expired'
    0  b  only_standby   timeline 2, lsn 0/5000
    -  c  nofailover
at 6s ask c: nothing
    promises_to_candidate  b  term 4
  holds no vote
  promises term 4 to b
  says promises misses_primary above=3
  look again in 50ms
at 7s ask b: nothing
    no_primary
    only_standby  b  timeline 2, lsn 0/6000
    lease_sought     votes 0, needed 2
  seeks the lease with the promised term 4
  says promises misses_primary above=4 promise=4:b wal=3:0/6000
  look again in 50ms
  candidates
    -  a  not_accepting  reach silent, message 'timeout expired'
    0  b  only_standby   timeline 2, lsn 0/6000
    -  c  nofailover
