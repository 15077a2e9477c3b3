# The standby is lost, and the primary goes on once the witness has recorded that. Then the primary is lost too, and the
# standby returns: it is not elected. When both are back, it is verified before it counts again.
cluster quorum=majority sync=quorum count=1 strict=yes adaptive=yes
  a primary 0/5000 tl=2 mark=m3:2:3 sync='ANY 1 ("b")'
  b standby 0/5000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a")'
  w witness
  a says='promises above=3'
  b says='promises above=3'
agent a lease held term=3 votes=a,b,w
at 1s without b a
at 2s agent a knows record=7,1,in_sync,3,0/0,2026-01-01T00:00:00.000000Z,a
at 2s a says='promises above=3 record=7,1,in_sync,3,0/0,2026-01-01T00:00:00.000000Z,a'
at 2s b says='promises above=3 record=7,1,in_sync,3,0/0,2026-01-01T00:00:00.000000Z,a'
at 3s without b a
at 3s without b b
at 4s b silent
at 4s ask a
at 5s agent a knows wrote=7,2,out_of_sync,3,0/5000,2026-01-01T00:00:00.000000Z,a
at 5s ask a
at 6s a primary 0/9000 sync='' says='promises above=3 record=7,2,out_of_sync,3,0/5000,2026-01-01T00:00:00.000000Z,a'
at 6s alerts
at 7s a silent
at 8s b standby 0/5000 says='promises above=3 record=7,2,out_of_sync,3,0/5000,2026-01-01T00:00:00.000000Z,a'
at 8s agent b knows record=7,2,out_of_sync,3,0/5000,2026-01-01T00:00:00.000000Z,a
at 9s elect b
at 9s alerts
at 10s a primary 0/9000 sync='ANY 1 ("b")'
at 10s b standby 0/9000 follows a
at 10s agent a lease held term=3 votes=a,b,w
at 10s agent a knows record=7,2,out_of_sync,3,0/5000,2026-01-01T00:00:00.000000Z,a
at 11s ask a
----
at 1s without b a: writes stop
    sync_record_missing  b
at 3s without b a: b commits
at 3s without b b: a commits
at 4s ask a: nothing
    lease_held           a  votes 2, needed 2, left 10s
    primary_healthy      a
    sync_record_changes  w  to out_of_sync
  keeps the lease above term 3
  fence in 7s
  says promises above=3
  look again in 7s
at 5s ask a: set_sync_names a ''
    lease_held       a  votes 2, needed 2, left 10s
    primary_healthy  a
    continues_alone  a
  keeps the lease above term 3
  fence in 7s
  says promises above=3
  look again in 7s
at 6s alerts: degraded
    warning  no_standby
    warning  sync_degraded        a  synchronous 0, wanted 1, names ''
    warning  node_unreachable     b  reach silent, message 'timeout expired'
    warning  out_of_sync          b  primary a, since 2026-01-01T00:00:00.000000Z
    warning  failover_impossible  a  rule not_accepting, about b, reach silent, message 'timeout expired'
at 9s elect b: nobody
    no_primary
  candidates
    -  a  not_accepting  reach silent, message 'timeout expired'
    -  b  out_of_sync    primary a, since 2026-01-01T00:00:00.000000Z
at 9s alerts: no_primary
    critical  no_primary
    critical  election_blocked       b  able 1, needed 2, holder a
    warning   node_unreachable       a  reach silent, message 'timeout expired'
    warning   lease_without_primary  a  votes 2, needed 2
    warning   out_of_sync            b  primary a, since 2026-01-01T00:00:00.000000Z, lsn 0/5000
at 11s ask a: verify_sync b 'ANY 1 ("b")'
    lease_held       a  votes 3, needed 2, left 10s
    primary_healthy  a
    sync_right       a  names 'ANY 1 ("b")'
  keeps the lease above term 3
  fence in 7s
  says promises above=3
  look again in 7s
