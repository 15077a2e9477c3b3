# b is rewound from a, which is lost. c has all that b had acknowledged, but is never promoted, so the repair goes on
# from there.
cluster quorum=majority sync=auto ttl=7s
  a primary 0/5000 tl=2 mark=m3:2:3
  b standby 0/5000 tl=2 mark=m3:2:3 follows a
  c standby 0/5000 tl=2 mark=m3:2:3 follows a nofailover
at 1s b refused lineup=standby rewinding
at 2s a refused
at 13s ask b
----
at 13s ask b: rejoin c 'from_standby'
    broken_by_rewind     b
    repair_from_standby  c
  holds no vote
  says repairing
