# Clients would not reach b. So c is elected, although b has the higher priority.
cluster quorum=majority sync=off
  a primary 0/5000
  b standby 0/5000 follows a priority=200 says='alert=not_routed'
  c standby 0/5000 follows a says=can_promise
at 3s a silent
at 14s ask b
----
at 14s ask b: nothing
    no_primary
    not_routed  b
  holds no vote
  candidates
    -  a  not_accepting  reach silent, message 'timeout expired'
    -  b  not_routed
    0  c  only_standby   timeline 1, lsn 0/5000
