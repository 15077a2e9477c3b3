# Planned work leaves the cluster healthy. A pooler that an agent cannot control does not.
cluster sync=off
  a primary 0/5000 planned=switchover
  b standby 0/5000 follows a
  c standby 0/5000 follows a maintenance='new disk'
at 1s alerts
at 2s a planned=switchover:switchover
at 2s alerts
at 3s a planned=none says='alert=pooler_failed'
at 3s alerts
----
at 1s alerts: healthy
    notice  maintenance        c  why 'new disk'
    notice  operation_planned     title switchover, by alice, state scheduled, not_before 1970-01-01T01:00:00.000000Z
at 2s alerts: healthy
    notice  maintenance        c  why 'new disk'
    notice  operation_planned     title switchover, by alice, state 'in progress', step switchover
at 3s alerts: degraded
    warning  pooler_failed  a
    notice   maintenance    c  why 'new disk'
