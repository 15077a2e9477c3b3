# A standby has taken free locks while the primary restarts. It announces no term before failover_after, also when the
# election has no winner because the primary is starting up: a higher term would fence that primary.
cluster quorum=majority ttl=7s fence_margin=2s failover_after=7s sync=off
  a primary 0/5000
  b standby 0/5000 follows a
  c standby 0/5000 follows a
agent a lease held term=3 votes=a,b,c
at 3s a refused
at 4s agent b lease ripens term=4 votes=b,c
at 4s ask b
at 5s a rejecting 57P03
at 5s ask b
----
at 4s ask b: nothing
    failover_after_running  left 6s
  seeks the lease quietly above term 4
  look again in 6s
at 5s ask b: nothing
    failover_after_running  left 5s
  seeks the lease quietly above term 4
  look again in 5s
