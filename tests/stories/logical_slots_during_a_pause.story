# Logical slots must not wait for a standby that is stopped during a pause, and wait for it again when it is back.
cluster sync=off
  a primary 0/5000 subscribed=orders subscribers_wait_for='pgcm_b, pgcm_c' pause=alice:1s
  b standby 0/5000 follows a uses_slot syncs_slots=yes pause=alice:1s
  c standby 0/5000 follows a uses_slot syncs_slots=yes pause=alice:1s
at 2s ask a
at 3s c refused
at 4s ask a
at 5s a subscribers_wait_for='pgcm_b'
at 5s c standby 0/5000 follows a uses_slot syncs_slots=yes pause=alice:1s
at 6s ask a
----
at 2s ask a: nothing
    paused         by alice, since 1s, why maintenance
    sync_right  a  names ''
at 4s ask a: set_standby_slots a 'pgcm_b'
    paused                   by alice, since 3s, why maintenance
    sync_right            a  names ''
    standby_slots_change  a  from 'pgcm_b, pgcm_c', to pgcm_b
at 6s ask a: set_standby_slots a 'pgcm_b, pgcm_c'
    paused                   by alice, since 5s, why maintenance
    sync_right            a  names ''
    standby_slots_change  a  from pgcm_b, to 'pgcm_b, pgcm_c'
