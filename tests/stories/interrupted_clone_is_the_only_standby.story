# The clone beside the running standby b has failed with its source. Beside c, b may promise; alone, it is the
# candidate, and promises decide whether it has every commit.
cluster quorum=majority sync=quorum count=1 strict=yes ttl=7s
  a primary 0/5000 tl=2 mark=m3:2:3 sync='ANY 1 ("b", "c")'
  b standby 0/5000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a", "c")'
  c standby 0/5000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a", "b")'
  a says='promises above=3'
  b says='promises above=3'
  c says='promises above=3'
at 1s agent b rebuilds failed
at 2s a refused
at 3s ask b
at 4s c refused
at 20s ask b
----
at 3s ask b: nothing
    no_primary
    operation_unfinished  b  operation rejoin, step failed, attempts 1
  holds no vote
  says promises misses_primary above=3
  look again in 10ms
  candidates
    -  a  not_accepting         reach refused, message 'Connection refused'
    -  b  operation_unfinished  operation rejoin, step failed, attempts 1
    0  c  only_standby          timeline 2, lsn 0/5000
at 20s ask b: nothing
    no_primary
    only_standby  b  timeline 2, lsn 0/5000
  holds no vote
  says promises misses_primary above=3 no_majority
  look again in 50ms
  candidates
    -  a  not_accepting  reach refused, message 'Connection refused'
    0  b  only_standby   timeline 2, lsn 0/5000
    -  c  not_accepting  reach refused, message 'Connection refused'
