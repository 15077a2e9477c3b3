# b reaches a recovery target and promotes itself. Its newer timeline does not displace a, with or without its agent.
cluster conflict_after=10s sync=off
  a primary 0/5000 tl=1
  b standby 0/5000 tl=1 follows a
at 5s b primary 0/5000 tl=2 says=unelected
at 30s ask a
at 30s ask b
at 31s b agentless
at 32s ask a
----
at 30s ask a: nothing
    conflict_keeps  a
    sync_right      a  names ''
at 30s ask b: rejoin a
    conflict_loses  b  keeps a
  says unelected
at 32s ask a: nothing
    conflict_unelected  b
    sync_right          a  names ''
