# b was removed while it was down, so pg_hba.conf rejects it. It does not take over when its former primary stops.
cluster failover_after=10s sync=off members=1.1
  a primary 0/5000
  b standby 0/5000
at 2s a rejecting 28000
at 5s a refused
at 30s ask b
----
at 30s ask b: nothing
    locked_out  b
  candidates
    -  a  not_accepting  reach refused, message 'Connection refused'
    -  b
