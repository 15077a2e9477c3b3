# While the agent of b did not run, the candidate c turned b to itself and was promoted, and is lost before its mark has
# reached b. So b does not know of which promotion its WAL is, and promises nothing to a candidate on another timeline.
cluster quorum=majority sync=quorum count=1 strict=yes
  a primary 0/5000 tl=2 mark=m3:2:3 sync='ANY 1 ("b", "c")'
  b standby 0/5000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a", "c")'
  c standby 0/5000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a", "b")'
  a says='promises above=3'
  b says='promises above=3'
  c says='promises above=3'
at 1s ask b
at 2s a standby 0/5000 tl=2 says='promises misses_primary above=4 promise=4:a wal=3:0/5000'
at 2s c silent
at 2s b standby 0/6000 tl=3 follows c
at 3s ask b
----
at 1s ask b: nothing
    follows  a
  holds no vote
  says promises above=3
at 3s ask b: nothing
    promotion_unknown  b
  holds no vote
  says promises misses_primary above=3 abstains
  look again in 10ms
