# `pgcm resume` on a standby that does not see the primary ends the pause through the agents. Every catalog still has the
# pause, but the standbys may now elect another primary, so the one without a lease is fenced. The end of an older pause
# means nothing.
cluster quorum=majority ttl=10s fence_margin=3s sync=off
  a primary 0/5000 pause=alice:1s
  b standby 0/5000 follows a pause=alice:1s
  c standby 0/5000 follows a pause=alice:1s says=resumed=500
at 30s ask a
at 31s c says=resumed=1000
at 31s ask a
----
at 30s ask a: nothing
    lease_sought     votes 0, needed 2
    paused           by alice, since 29s, why maintenance
    sync_right    a  names ''
  keeps the lease above term 0
  fence in 7s
at 31s ask a: fence a
    lease_never_held  a  votes 0, needed 2
  holds no vote
  fence since 28s
