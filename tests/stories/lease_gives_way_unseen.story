# The server of a answers late, and a gives way to b. In that very moment neither b nor c answers. One probe proves
# nothing, so a does not come back at once; then b is seen again, and gets the votes.
cluster quorum=majority ttl=10s sync=off
  a primary 0/5000
  b standby 0/5000 follows a says=can_promise
  c standby 0/5000 follows a says=can_promise
agent a lease held term=3 votes=a,b,c
at 1s a late=7
at 1s ask a
at 32s agent a lease until=42s
at 32s ask a
at 32s agent a gives way
at 33s a refused
at 33s b stalled
at 33s c stalled
at 33s agent a lease until=43s
at 33s ask a
at 35s b standby 0/5000
at 35s c standby 0/5000
at 35s agent a lease until=43s
at 35s ask a
----
at 1s ask a: nothing
    lease_held       a  votes 3, needed 2, left 10s
    primary_healthy  a
    primary_sick        why answers_late, left 30s
    sync_right       a  names ''
  keeps the lease above term 3
  fence in 7s
  says sick=answers_late
  look again in 7s
at 32s ask a: give_way b
    lease_held       a  votes 3, needed 2, left 10s
    primary_healthy  a
    primary_sick     a  why answers_late
  keeps the lease above term 3
  fence in 7s
  says sick=answers_late
  look again in 7s
at 33s ask a: nothing
    hand_over_after_crash  left 8s
  keeps the lease above term 0
  fence in 7s
  says sick=gave_way
  look again in 8s
at 35s ask a: nothing
    hand_over_after_crash  to b, left 68s
  hands the lease over to b
  says sick=gave_way
  look again in 68s
