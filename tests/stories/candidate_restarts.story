# b wins the election and restarts its server to raise max_connections. c does not become a second primary.
cluster failover_after=10s sync=off
  a primary 0/5000
  b standby 0/5000 follows a
  c standby 0/5000 follows a
at 2s a silent
at 13s b refused says=promoting
at 14s ask c
----
at 14s ask c: nothing
    candidate_awaited  b
  candidates
    -  a  not_accepting  reach silent, message 'timeout expired'
    -  b  not_accepting  reach refused, message 'Connection refused'
    -  c
