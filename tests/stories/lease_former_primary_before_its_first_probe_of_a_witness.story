# An agent that has just started does not see the witness's vote yet. That does not mean that the primary lacks the lease.
cluster quorum=majority ttl=10s
  a refused lineup=primary
  b primary 0/6000 tl=2 history 1@0/5000
  w witness
agent b lease held term=4 votes=b,w
at 1s ask a unseen w
at 2s ask a
----
at 1s ask a unseen w: nothing
    observation_stale  w
  holds no vote
at 2s ask a: rejoin b
    former_primary_rejoins  a  primary b
  holds no vote
