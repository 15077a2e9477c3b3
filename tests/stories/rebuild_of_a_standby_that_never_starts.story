# With damaged WAL and no upstream, a standby says "starting up" for ever. A request to rebuild it must not wait for that.
cluster primary_start_timeout=10s
  a primary 0/5000
  b standby 0/5000 follows a
  c standby 0/5000 follows a
at 1s b rejecting 57P03
at 1s a rebuild=b
at 10s ask b
at 11s ask b
----
at 10s ask b: nothing
    local_process_runs  b  reach rejecting, message 'the database system is starting up'
at 11s ask b: rejoin a 'asked'
    rebuild_asked  b  by alice
  look again in 1s
