# b has the lease to be promoted, and a pg_rewind that a person began has died in its data directory. It lets the votes go,
# for another node to lead.
cluster quorum=majority ttl=10s
  a primary 0/5000
  b standby 0/5000 follows a
  c standby 0/5000 follows a
  d standby 0/5000 follows a
at 2s a refused
at 3s agent b lease held term=3 votes=b,c,d
at 3s b refused lineup=primary rewinding
at 3100ms ask b
----
at 3100ms ask b: nothing
    broken_by_rewind  b
  holds no vote
  says repairing
