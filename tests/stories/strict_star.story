# synchronous_standby_names is '*' and strict: any one of the standbys may be the only one with a commit, so all must be
# in hand. The smallest number of standbys that anybody knows of counts, whatever the names say.
cluster quorum=majority ttl=10s sync=auto strict=yes
  a primary 0/5000 sync='*'
  B standby 0/5000 sync='FIRST 1 ("a", "c")' follows a
  c standby 0/5000 sync='*' detached
  w witness
  v witness
at 3s a silent
at 14s agent B lease held term=4 votes=B,w,v
at 14s ask B
at 15s c refused
at 15s ask B
at 16s agent B knows sync='ANY 1 (b, "x")'
at 16s ask B
at 17s agent B knows sync='ANY 2 ("b", "x")'
at 17s ask B
----
at 14s ask B: promote B
    no_primary
    standbys_enough  B  in_hand 2, needed 2, names '*'
    best_standby     B  timeline 1, lsn 0/5000
  seeks the lease above term 4
  fence in 7s
  says can_promise
  look again in 50ms
  candidates
    -  a  not_accepting   reach silent, message 'timeout expired'
    0  B  best_standby    timeline 1, lsn 0/5000
    1  c  better_standby  timeline 1, lsn 0/5000, best B, best_timeline 1, best_lsn 0/5000
at 15s ask B: nothing
    no_primary
    standbys_missing  B  in_hand 1, needed 2, names '*'
  keeps the lease above term 4
  fence in 7s
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  B  standbys_missing  in_hand 1, needed 2, names '*'
    -  c  not_accepting     reach refused, message 'Connection refused'
at 16s ask B: nothing
    no_primary
    standbys_missing  B  in_hand 1, needed 2, names 'ANY 1 (b, "x")'
  keeps the lease above term 4
  fence in 7s
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  B  standbys_missing  in_hand 1, needed 2, names 'ANY 1 (b, "x")'
    -  c  not_accepting     reach refused, message 'Connection refused'
at 17s ask B: nothing
    no_primary
    standbys_missing  B  in_hand 1, needed 2, names 'ANY 2 ("b", "x")'
  keeps the lease above term 4
  fence in 7s
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  B  standbys_missing  in_hand 1, needed 2, names 'ANY 2 ("b", "x")'
    -  c  not_accepting     reach refused, message 'Connection refused'
