# The primary's list is from before b streamed again, and has the session in which b compared its WAL. That is not b's
# walreceiver under another name.
cluster sync=quorum
  a primary 0/5000
  b standby 0/5000 follows a called=pgcm/b
  c standby 0/5000 follows a
at 1s ask b
----
at 1s ask b: nothing
    follows  a
