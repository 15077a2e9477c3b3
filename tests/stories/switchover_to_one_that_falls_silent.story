# One lost answer of the target is no reason to decline a switchover. That it refuses connections is one, if it was seen
# no earlier than the request was made.
  a primary 0/5000
  b standby 0/5000 follows a
  c standby 0/5000 follows a
at 0s a switchover=s1:a:c:1:30s
at 0s c refused
at 0s ask a
at 1s c standby 0/5000 follows a
at 2s c silent
at 2s ask a
at 20s ask a
----
at 0s ask a: decline_switchover c 'not_accepting c'
    primary_healthy   a
    switchover_asked  c  from a, by alice
    not_accepting     c  reach refused, message 'Connection refused'
at 2s ask a: set_sync_names a 'FIRST 1 ("b")'
    primary_healthy   a
    switchover_asked  c  from a, by alice
    not_accepting     c  reach silent, message 'timeout expired'
    agent_missing     c
    sync_changes      a  from '', to 'FIRST 1 ("b")'
  look again in 50ms
at 20s ask a: decline_switchover c 'not_accepting c, agent_missing c'
    primary_healthy   a
    switchover_asked  c  from a, by alice
    not_accepting     c  reach silent, message 'timeout expired'
    agent_missing     c
