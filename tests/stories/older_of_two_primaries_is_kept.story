# b was promoted, but the operator keeps a and demotes b. Timeline 2 is gone, and does not prevent the next failover.
cluster keep=manual
  a silent lineup=primary
  b primary 0/6000 tl=2 history 1@0/5000
at 5s a primary 0/7000 tl=1
at 10s b standby 0/7000 tl=1 follows a
at 20s a silent
at 60s ask b
----
at 60s ask b: promote b
    no_primary
    only_standby  b  timeline 1, lsn 0/7000
  candidates
    -  a  not_accepting  reach silent, message 'timeout expired'
    0  b  only_standby   timeline 1, lsn 0/7000
