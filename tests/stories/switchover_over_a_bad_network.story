# A person wants c to take over, though its network loses packets. Once the old primary has stopped for that, c does not
# wait for d, which may be a healthier candidate.
cluster sync=off
  a primary 0/5000
  b standby 0/5000 follows a
  c standby 0/5000 follows a
  d standby 0/5000 follows a
at 1s a switchover=s1:a:c:1:20s
at 1s b switchover=s1:a:c:1:20s
at 1s c switchover=s1:a:c:1:20s
at 1s ask c
at 2s b lossy=9
at 2s a refused
at 2s d refused
at 2s ask c
at 2s c handed=s1
at 3s ask c
----
at 1s ask c: nothing
    follows  a
at 2s ask c: nothing
    switchover_asked        c  from a, by alice
    failover_after_running     left 10s
  says sick=packets_lost
  look again in 10ms
at 3s ask c: promote c
    switchover_asked  c  from a, by alice
    no_primary
    best_standby      c  timeline 1, lsn 0/5000
  says sick=packets_lost
  look again in 50ms
  candidates
    -  a  not_accepting   reach refused, message 'Connection refused'
    1  b  better_standby  timeline 1, lsn 0/5000, best c, best_timeline 1, best_lsn 0/5000
    0  c  best_standby    timeline 1, lsn 0/5000
    -  d  not_accepting   reach refused, message 'Connection refused'
