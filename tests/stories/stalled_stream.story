# The primary has sent WAL that does not arrive, and b has heard nothing for 3 s. It ends its stream, to follow again.
  a primary 0/5000
  b standby 0/5000 follows a version=150000
  c standby 0/5000 follows a
at 2s a primary 0/6000
at 2s b heard=2s
at 3s ask b
at 4s b heard=4s
at 5s ask b
at 6s ask b
----
at 3s ask b: nothing
    follows  a
at 5s ask b: detach b
    stream_stalled  a  age 4s
at 6s ask b: detach b
    stream_stalled  a  age 4s
