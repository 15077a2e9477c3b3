# c has more than the primary that it streams from, and nobody knows yet that this one may lead: nothing is rebuilt for it.
cluster quorum=majority ttl=10s sync=auto
  a primary 0/5000 tl=2 history 1@0/4000
  b standby 0/5000 tl=2 follows a
  c standby 0/6000 tl=1 follows a
at 1s ask c
at 2s a vote=a:3
at 2s b vote=a:3
at 2s c vote=a:3
at 2s ask c
----
at 1s ask c: detach c
    diverged               c  timeline 1, primary_timeline 2, lsn 0/6000
    primary_without_lease  a
  holds no vote
at 2s ask c: detach c
    diverged     c  timeline 1, primary_timeline 2, lsn 0/6000
    vote_needed  c  others 0, needed 2
  holds no vote
  says repairing
  look again in 14200ms
