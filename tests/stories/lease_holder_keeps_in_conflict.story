# Somebody promoted b by hand while its agent was off. a has the lease, and never gives way to a primary without one,
# however high its timeline.
cluster quorum=majority ttl=10s conflict_after=35s
  a primary 0/5000
  b primary 0/5100 tl=2 history 1@0/5000 agentless
  c standby 0/5000 follows a
agent a lease held term=3 votes=a,c
at 1s ask a
at 60s agent a lease held term=3 votes=a,c
at 60s ask a
----
at 1s ask a: set_sync_names a '*'
    lease_held      a  votes 2, needed 2, left 10s
    conflict_keeps  a
    sync_changes    a  from '', to '*'
  keeps the lease above term 3
  fence in 7s
  says unelected
  look again in 7s
at 60s ask a: set_sync_names a '*'
    lease_held      a  votes 2, needed 2, left 10s
    conflict_keeps  a
    sync_changes    a  from '', to '*'
  keeps the lease above term 3
  fence in 7s
  says unelected
  look again in 7s
