# A person wants a standby to be copied anew. Its agent does that, and takes the request back.
  a primary 0/5000
  b standby 0/5000 follows a
  c standby 0/5000 follows a
at 0s a rebuild=b
at 0s ask b
at 0s ask c
at 1s b refused
at 2s ask b
at 10s a rebuild=none
at 10s b standby 0/5000 follows a
at 11s ask b
# The request was made at 0s, and expires.
at 899s a rebuild=c
at 899s ask c
at 900s ask c
----
at 0s ask b: rejoin a 'asked'
    rebuild_asked  b  by alice
  look again in 1s
at 0s ask c: nothing
    follows  a
at 2s ask b: rejoin a 'asked'
    rebuild_asked  b  by alice
  look again in 1s
at 11s ask b: nothing
    follows  a
at 899s ask c: rejoin a 'asked'
    rebuild_asked  c  by alice
  look again in 1s
at 900s ask c: nothing
    follows  a
