# All servers run and stream, but commits could be lost, or a server would not come back.
cluster sync=quorum strict=yes
  a primary 0/5000 sync='ANY 1 ("b", "c")' synchronous_commit=off unarchived=90s says='notice=upgrade_unfinished'
  b standby 0/5000 follows a says='alert=start_would_fail alert=configuration_rejected alert=certificate_expires alert=virtual_ip_failed'
  c standby 0/5000 follows a says='alert=replication_refused alert=check_failed alert=server_exited alert=operation_failed'
at 1s alerts
at 1s without b a
at 1s without b c
at 2s cut b | c
at 3s alerts
----
at 1s alerts: degraded
    critical  commits_not_durable     a  setting synchronous_commit, value off
    warning   archive_failing         a  since 90s
    warning   start_would_fail        b
    warning   configuration_rejected  b
    warning   certificate_expires     b
    warning   virtual_ip_failed       b
    warning   server_exited           c
    warning   operation_failed        c
    warning   replication_refused     c
    warning   check_failed            c
    warning   failover_impossible     a  rule not_serving, about b, as 'a successor', message 'see its alerts'
    notice    upgrade_unfinished      a
at 1s without b a: writes stop
    not_serving         b  as 'a successor', message 'see its alerts'
    standbys_missing    b  in_hand 0, needed 2
    commits_would_wait  b  within_reach 0, needed 1
    not_serving         c  as 'a successor', message 'see its alerts'
    standbys_missing    c  in_hand 0, needed 2
    commits_would_wait  c  within_reach 0, needed 1
at 1s without b c: a commits
at 3s alerts: degraded
    critical  commits_not_durable     a  setting synchronous_commit, value off
    warning   archive_failing         a  since 90s
    warning   start_would_fail        b
    warning   configuration_rejected  b
    warning   certificate_expires     b
    warning   virtual_ip_failed       b
    warning   agent_cannot_connect    b  server c
    warning   server_exited           c
    warning   operation_failed        c
    warning   replication_refused     c
    warning   check_failed            c
    warning   agent_cannot_connect    c  server b
    warning   failover_impossible     a  rule not_serving, about b, as 'a successor', message 'see its alerts'
    notice    upgrade_unfinished      a
