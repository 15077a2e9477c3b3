# a was promoted twice while nobody followed it, and was stopped each time. The agents elected b for the lease that it has,
# so b has all that was acknowledged, and a is rebuilt. A later lease proves nothing, for another node may have led in
# between: then a keeps its newer WAL. So it does when a person promoted b, and while b shows the mark of an older promotion.
cluster quorum=majority ttl=10s sync=quorum count=1 strict=yes
  b primary 0/6000 tl=3 mark=m2:3:7 history 2@0/5000 sync='ANY 1 ("a", "c")'
  a standby 0/5800 tl=4 mark=m1:4:6 sync='ANY 1 ("b", "c")'
  c standby 0/6000 tl=3 follows b
agent b lease held term=7 votes=a,b,c
at 14s ask a
at 15s agent b lease held term=9 votes=a,b,c
at 15s ask a
at 16s b primary 0/6000 tl=3 mark=m2:3:0 history 2@0/5000
at 16s agent b lease held term=0 votes=a,b,c
at 16s ask a
at 17s b primary 0/6000 tl=3 mark=m0:2:5 history 2@0/5000
at 17s agent b lease held term=5 votes=a,b,c
at 17s ask a
----
at 14s ask a: rejoin b
    diverged  a  timeline 4, primary_timeline 3, lsn 0/5800
  holds no vote
  says can_promise repairing
at 15s ask a: nothing
    diverged  a  timeline 4, primary_timeline 3, lsn 0/5800
  holds no vote
  says can_promise
at 16s ask a: nothing
    primary_without_lease  b
  holds no vote
  says can_promise
at 17s ask a: nothing
    diverged  a  timeline 4, primary_timeline 3, lsn 0/5800
  holds no vote
  says can_promise
