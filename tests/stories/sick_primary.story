# The disk of the primary is full. After sick_after the primary gives way, but only to a standby that is well. Once its
# server is down, it is not started again: the others elect.
  a primary 0/5000
  b standby 0/5000 follows a says='sick=disk_unwritable'
  c standby 0/5000 follows a says='sick=answers_late'
at 1s a disk=full
at 1s ask a
at 1s alerts a
at 32s ask a
at 33s c says=can_promise
at 33s ask a
at 34s a refused
at 34s ask a
----
at 1s ask a: set_sync_names a '*'
    primary_healthy  a
    primary_sick        why disk_unwritable, left 30s
    sync_changes     a  from '', to '*'
  says sick=disk_unwritable
  look again in 30s
at 1s alerts a: degraded
    critical  disk_unwritable      a  message 'no space is left'
    warning   sync_degraded        a  synchronous 0, wanted 1, names ''
    warning   disk_unwritable      b
    warning   answers_late         c
    warning   failover_impossible  a  rule not_serving, about b, as 'a successor', message 'see its alerts'
at 32s ask a: set_sync_names a '*'
    primary_healthy       a
    primary_sick          a  why disk_unwritable
    no_healthier_standby
    sync_changes          a  from '', to '*'
  says sick=disk_unwritable
at 33s ask a: give_way c
    primary_healthy  a
    primary_sick     a  why disk_unwritable
  says sick=disk_unwritable
at 34s ask a: nothing
    hand_over_after_crash  to c, left 70s
  says sick=disk_unwritable
  look again in 70s
