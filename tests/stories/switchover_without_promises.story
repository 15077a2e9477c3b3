# The stopped primary gives no promise, so b needs that of c. Without an agent, c counts only while it streams: then b
# can adopt it.
cluster quorum=majority ttl=10s fence_margin=3s sync=quorum count=1 strict=yes
  a primary 0/5000 tl=2 mark=m3:2:3 sync='ANY 1 ("b", "c")'
  b standby 0/5000 tl=2 mark=m3:2:3 follows a sync='ANY 1 ("a", "c")'
  c standby 0/5000 tl=2 mark=m3:2:3 detached sync='ANY 1 ("a", "b")' agentless
  a says='promises above=3'
  b says='promises above=3'
agent a lease held term=3 votes=a,b,c
at 1s a switchover=s1:a:b:2:20s
at 1s ask a
at 2s c follows a
at 2s ask a
----
at 1s ask a: decline_switchover b 'promises_out_of_reach b'
    lease_held             a  votes 3, needed 2, left 10s
    primary_healthy        a
    switchover_asked       b  from a, by alice
    promises_out_of_reach  b  within_reach 1, needed 2
  keeps the lease above term 3
  fence in 7s
  says promises above=3
  look again in 7s
at 2s ask a: switchover b 's1'
    lease_held        a  votes 3, needed 2, left 10s
    primary_healthy   a
    switchover_asked  b  from a, by alice
  keeps the lease above term 3
  fence in 7s
  says promises above=3
  look again in 7s
