# A request whose action waits after a failure displaces no other rule.
  a primary 0/5000
  b standby 0/5000 follows elsewhere waiting
  c standby 0/5000 follows a
at 0s a restart=b
at 1s agent b retries restart=60s
at 2s ask b
at 3s a restart=a
at 3s agent a retries restart=60s
at 4s ask a
at 60s ask a
at 61s a rebuild=none
at 61s a switchover=s1:a:b:1:200s
at 61s agent a retries decline_switchover=100s
at 70s ask a
at 100s ask a
----
at 2s ask b: follow a
    restart_asked       b  by alice
    retry_later            action restart, left 58s
    follows_wrong_node  b  from elsewhere:5432, to a
  look again in 58s
at 4s ask a: set_sync_names a '*'
    restart_asked    a  by alice
    retry_later         action restart, left 56s
    primary_healthy  a
    sync_changes     a  from '', to '*'
  look again in 56s
at 60s ask a: restart a
    restart_asked  a  by alice
  look again in 1s
at 70s ask a: set_sync_names a '*'
    primary_healthy   a
    switchover_asked  b  from a, by alice
    not_streaming     b  primary a
    retry_later          action decline_switchover, left 30s
    sync_changes      a  from '', to '*'
  look again in 30s
at 100s ask a: decline_switchover b 'not_streaming b'
    primary_healthy   a
    switchover_asked  b  from a, by alice
    not_streaming     b  primary a
