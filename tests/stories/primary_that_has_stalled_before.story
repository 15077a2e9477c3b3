# a has stalled twice for up to 2 s, as c reports. When it falls silent again, b waits for 3 s.
cluster quorum=majority sync=quorum count=1 strict=yes ttl=7s
  a primary 0/5000 tl=2 mark=m3:2:3 sync='ANY 1 ("b", "c")'
  b standby 0/5000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a", "c")'
  c standby 0/5000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a", "b")'
  a says='promises above=3'
  b says='promises above=3'
  c says='promises above=3'
at 1s c says='promises above=3 stalls=2:2000'
at 1s ask b
at 2s a silent
at 2s b heard=5s
at 2s c heard=5s
at 3s ask b
at 7s ask b
----
at 1s ask b: nothing
    follows  a
  holds no vote
  says promises above=3
at 3s ask b: nothing
    primary_may_return  left 2s
  holds no vote
  says promises above=3
  look again in 10ms
at 7s ask b: nothing
    no_primary
    best_standby           b  timeline 2, lsn 0/5000
    primary_missed_by_few     missed_by 1, needed 2
  holds no vote
  says promises misses_primary above=3
  look again in 50ms
  candidates
    -  a  not_accepting   reach silent, message 'timeout expired'
    0  b  best_standby    timeline 2, lsn 0/5000
    1  c  better_standby  timeline 2, lsn 0/5000, best b, best_timeline 2, best_lsn 0/5000
