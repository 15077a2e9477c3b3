# All servers run and stream, but the next failover would not work.
cluster sync=off
  a primary 0/5000 hba=app says='alert=wal_unarchived alert=wal_diverged alert=disk_full alert=archive_gap'
  b standby 0/5000 follows a hba=other says='alert=binary_replaced alert=state_unwritable alert=guard_missing alert=backup_failed alert=restore_unfinished'
  c standby 0/5000 follows a agentless untracked
at 1s alerts
----
at 1s alerts: degraded
    warning  disk_full            a
    warning  wal_unarchived       a
    warning  wal_diverged         a
    warning  archive_gap          a
    warning  state_unwritable     b
    warning  guard_missing        b
    warning  binary_replaced      b
    warning  backup_failed        b
    warning  restore_unfinished   b
    warning  agent_status_hidden  c
    warning  agent_missing        c
    warning  failover_impossible  a  rule not_serving, about b, as 'a successor', message 'see its alerts'
    warning  hba_differs          b  line 1, only_on a
