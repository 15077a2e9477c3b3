# The postmaster of a is killed and a backend stays, every login to b fails, and c hangs. Each is stopped, c only after
# primary_start_timeout.
cluster primary_start_timeout=60s
  a primary 0/5000
  b standby 0/5000 follows a
  c standby 0/5000 follows a
at 2s a refused host=running orphaned
at 2s b meets=58P01
at 2s c stalled host=running lineup=standby
at 3s ask a
at 3s ask b
at 3s ask c
at 63s ask c
----
at 3s ask a: stop a 'orphans'
    postmaster_died  a
  look again in 1s
at 3s ask b: stop b
    logins_fail  b  sqlstate 58P01, message ''
  look again in 1s
at 3s ask c: nothing
    local_process_runs  c  reach stalled, message 'no answer within the deadline'
at 63s ask c: stop c
    standby_hangs  c  since 61s
  look again in 1s
