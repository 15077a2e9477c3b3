# Every login to a fails with an error that nobody has listed. It is restarted, but not if its standby fails too.
  a primary 0/5000
  b standby 0/5000 follows a says=can_promise
at 1s a rejecting 3D000
at 60s ask a
at 61s ask a
at 62s b says='sick=not_serving'
at 62s ask a
----
at 60s ask a: nothing
    local_process_runs  a  reach rejecting, message ''
at 61s ask a: stop a
    not_serving  a  message '', sqlstate 3D000
  look again in 1s
at 62s ask a: nothing
    not_serving         a  message '', sqlstate 3D000
    remedies_spent      a
    local_process_runs  a  reach rejecting, message ''
