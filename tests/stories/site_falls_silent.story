# Site y falls silent. Then x loses its power too, and after the boot it cannot know whether y has taken over.
cluster quorum=majority sync=off
  a primary 0/5000 site=x
  b standby 0/5000 follows a site=x says=can_promise
  c standby 0/5000 follows a site=x says=can_promise
  d copy standby 0/5000 follows a site=y passive
at 1s d silent
at 1s alerts
at 2s a standby 0/5000
at 10m ask b
at 10m alerts
----
at 1s alerts: degraded
    warning  node_unreachable       d  reach silent, message 'timeout expired'
    warning  primary_without_lease  a  votes 0, needed 3
    warning  failover_impossible    a  rule lease_out_of_reach, about b, within_reach 2, needed 3
    warning  site_behind               site y, message 'none of its nodes is seen to stream'
at 10m ask b: nothing
    site_awaited  b  site y
  holds no vote
at 10m alerts: no_primary
    critical  no_primary
    critical  site_awaited         site y
    warning   node_unreachable  d  reach silent, message 'timeout expired'
