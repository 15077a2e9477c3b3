# The file of a has a longer lease.ttl than that of b: the votes that a took a moment ago ripen for as long as a says.
cluster quorum=majority ttl=3s
  a primary 0/6000 tl=2 history 1@0/5000
  b standby 0/5001 tl=1 follows a waiting
  c standby 0/6000 tl=2 follows a
  w witness
  v witness
at 0ms a vote=a:2:10s
at 0ms c vote=a:2:10s
at 0ms w vote=a:2:10s
at 0ms v vote=a:2:10s
at 0ms ask b
at 9s ask b
at 10200ms ask b
at 12200ms ask b
----
at 0ms ask b: detach b
    diverged     b  timeline 1, primary_timeline 2, lsn 0/5001
    vote_needed  b  others 0, needed 3
  holds no vote
  says repairing
  look again in 12200ms
at 9s ask b: detach b
    diverged     b  timeline 1, primary_timeline 2, lsn 0/5001
    vote_needed  b  others 0, needed 3
  holds no vote
  says repairing
  look again in 3200ms
at 10200ms ask b: detach b
    diverged     b  timeline 1, primary_timeline 2, lsn 0/5001
    vote_needed  b  others 4, needed 3
  holds no vote
  says repairing
  look again in 2s
at 12200ms ask b: rejoin a
    diverged  b  timeline 1, primary_timeline 2, lsn 0/5001
  holds no vote
  says repairing
