# All servers run and stream, but writes will fail here or after a failover.
cluster sync=off
  a primary 0/5000 xid_age=2100000000 says='alert=not_serving notice=hba_restored'
  b standby 0/5000 follows a says='alert=libraries_differ notice=old_data_kept'
at 1s alerts
----
at 1s alerts: degraded
    critical  wraparound        a  database shop, counter transaction, left 44483647
    critical  not_serving       a
    warning   libraries_differ  b
    notice    hba_restored      a
    notice    old_data_kept     b
