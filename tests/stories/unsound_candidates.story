# b sorts differently, and c cannot read the WAL that the others have replayed. So d is elected.
cluster quorum=majority sync=off
  a primary 0/5000
  b standby 0/5000 follows a says='alert=libraries_differ'
  c standby 0/5000 follows a replayed=0/4000 waits_for_wal
  d standby 0/5000 follows a says=can_promise
at 3s a silent
at 14s ask b
at 14s ask c
----
at 14s ask b: nothing
    no_primary
    libraries_differ  b
  holds no vote
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  b  libraries_differ
    -  c  replay_stalled    lsn 0/4000
    0  d  only_standby      timeline 1, lsn 0/5000
at 14s ask c: nothing
    no_primary
    replay_stalled  c  lsn 0/4000
  holds no vote
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  b  libraries_differ
    -  c  replay_stalled    lsn 0/4000
    0  d  only_standby      timeline 1, lsn 0/5000
