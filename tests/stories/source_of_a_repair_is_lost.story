# b is rewound from a, which is lost. After lease.ttl the rewind is abandoned. Nothing tells which commits b had
# acknowledged, so it abstains, and the alert names c.
cluster quorum=majority sync=quorum count=1 strict=yes ttl=7s
  a primary 0/5000 tl=2 mark=m3:2:3 sync='ANY 1 ("b", "c")'
  b standby 0/5000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a", "c")'
  c standby 0/5000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a", "b")'
  a says='promises above=3'
  b says='promises above=3'
  c says='promises above=3'
at 1s agent b rejoins a
at 1s b refused lineup=standby rewinding
at 2s a refused
at 3s ask b
at 11s ask b
at 12s agent b rests
at 12s b says='promises above=3 repairing abstains'
at 13s ask b
at 13s alerts c
----
at 3s ask b: nothing
    operation_running  b  operation rejoin
  holds no vote
  says promises above=3 repairing
at 11s ask b: fence b
    operation_running   b  operation rejoin
    rejoin_source_lost  a
  holds no vote
  fence now
  says promises above=3 repairing
at 13s ask b: nothing
    broken_by_rewind     b
    candidate_lacks_wal  b
  holds no vote
  says promises above=3 repairing abstains
  look again in 50ms
at 13s alerts c: no_primary
    critical  no_primary
    critical  election_blocked  c  able 1, needed 2
    warning   node_unreachable  a  reach refused, message 'Connection refused'
    warning   node_unreachable  b  reach refused, message 'Connection refused'
