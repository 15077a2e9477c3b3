# A subscriber of the primary a is to go on after a failover: standbys copy its slot, and it gets nothing that they lack.
  a primary 0/5000 subscribed=orders subscribers_wait_for=''
  b standby 0/5000 follows a uses_slot syncs_slots=no
  c standby 0/5000 follows a uses_slot syncs_slots=yes subscribed=orders
at 0s ask a
at 0s ask b
at 0s ask c
at 1s a subscribers_wait_for='pgcm_b, pgcm_c'
at 1s ask a
at 2s a switchover=s:a:b:1:30s
at 2s ask a
at 3s b syncs_slots=yes subscribed=orders:synced
at 3s ask b
at 3s ask a
at 4s a switchover=none
at 4s b refused
at 4s c refused
at 5s ask a
at 12s ask a
----
at 0s ask a: set_sync_names a '*', set_standby_slots a 'pgcm_b, pgcm_c'
    primary_healthy       a
    sync_changes          a  from '', to '*'
    standby_slots_change  a  from '', to 'pgcm_b, pgcm_c'
at 0s ask b: sync_slots b
    follows           a
    slots_not_synced  b
at 0s ask c: sync_slots c 'orders'
    follows           a
    slots_not_synced  c  slots orders
at 1s ask a: set_sync_names a '*'
    primary_healthy  a
    sync_changes     a  from '', to '*'
at 2s ask a: set_sync_names a '*'
    primary_healthy   a
    switchover_asked  b  from a, by alice
    slots_behind      b  slots orders
    sync_changes      a  from '', to '*'
  look again in 50ms
at 3s ask b: nothing
    follows  a
at 3s ask a: switchover b 's'
    primary_healthy   a
    switchover_asked  b  from a, by alice
at 5s ask a: nothing
    primary_healthy  a
    sync_right       a  names ''
  look again in 4s
at 12s ask a: set_standby_slots a
    primary_healthy       a
    sync_right            a  names ''
    standby_slots_change  a  from 'pgcm_b, pgcm_c', to ''
