# A primary is only restarted once it has the lease: without it, it would come back as a standby.
cluster quorum=majority
  a primary 0/5000 restart=a
  b standby 0/5000 follows a
  c standby 0/5000 follows a
agent a lease ripens term=3 votes=a,b,c
at 1s ask a
at 11s agent a lease held term=3 votes=a,b,c
at 11s ask a
----
at 1s ask a: set_sync_names a '*'
    lease_sought              votes 3, needed 2, left 2s
    restart_asked          a  by alice
    primary_without_lease  a
    primary_healthy        a
    sync_changes           a  from '', to '*'
  keeps the lease above term 3
  fence in 2s
  look again in 2s
at 11s ask a: restart a
    lease_held     a  votes 3, needed 2, left 10s
    restart_asked  a  by alice
  keeps the lease above term 3
  fence in 7s
  look again in 1s
