# The membership is an intermediate version, and no command is at work.
cluster sync=off transition=yes
  a primary 0/5000
  b standby 0/5000 follows a
at 1s alerts
----
at 1s alerts: healthy
    notice  change_unfinished  a
