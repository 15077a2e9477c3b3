# b alone has taken over, so its own site is split. a has commits that b lacks.
cluster sync=off members=10000000.1
  b primary 0/6000 tl=2 history 1@0/5000 mark=takeover:2:10000000 site=y
  c copy standby 0/6000 tl=2 follows b mark=takeover:2:10000000 site=y passive
  a copy standby 0/5800 tl=1 detached site=x passive
at 1s alerts
----
at 1s alerts: degraded
    warning  no_standby
    warning  commits_kept  a  lsn 0/5800
    warning  site_behind      site x, message 'none of its nodes is seen to stream'
    warning  site_split       site y, active y
