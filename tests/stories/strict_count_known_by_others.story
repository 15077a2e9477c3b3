# The smallest number of standbys that anybody knows of decides what a commit may have waited for: c's own names say one,
# where b's file and the last primary said two. b alone is not enough then, for c has more. Later the last primary's names
# say one, and at last they say nothing: then its commits waited for nobody.
cluster quorum=majority ttl=10s sync=quorum count=2 strict=yes
  a primary 0/5000 sync='ANY 2 ("b", "c")'
  b standby 0/5000 sync='ANY 2 ("a", "c")' follows a
  c standby 0/5000 sync='ANY 1 ("a", "b")' follows a
agent a lease held term=3 votes=a,b,c
at 1s ask b
at 2s a silent
at 2s c standby 0/5100 detached
at 13s agent b lease held term=4 votes=b,c
at 13s ask b
at 20s a primary 0/5000 sync='ANY 1 ("b", "c")'
at 20s c standby 0/5000 sync='ANY 2 ("a", "b")'
at 20s ask b
at 21s a silent
at 21s c standby 0/5100
at 32s ask b
at 40s a primary 0/5000 sync=''
at 40s c standby 0/5000
at 40s ask b
at 41s a silent
at 52s ask b
----
at 1s ask b: nothing
    follows  a
  holds no vote
  says can_promise
at 13s ask b: nothing
    no_primary
    standbys_enough   c  in_hand 2, needed 2, names 'ANY 2 ("b", "c")'
    standbys_missing  b  in_hand 1, needed 2, names 'ANY 2 ("b", "c")'
  holds no vote
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  b  standbys_missing  in_hand 1, needed 2, names 'ANY 2 ("b", "c")'
    0  c  only_standby      timeline 1, lsn 0/5100
at 20s ask b: set_sync_names b 'ANY 1 ("a", "c")'
    sync_not_ready  b  from 'ANY 2 ("a", "c")', to 'ANY 1 ("a", "c")'
    follows         a
  holds no vote
  says can_promise
at 32s ask b: set_sync_names b 'ANY 1 ("a", "c")'
    sync_not_ready    b  from 'ANY 2 ("a", "c")', to 'ANY 1 ("a", "c")'
    no_primary
    standbys_enough   c  in_hand 2, needed 2, names 'ANY 1 ("b", "c")'
    standbys_missing  b  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
  holds no vote
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  b  standbys_missing  in_hand 1, needed 2, names 'ANY 1 ("b", "c")'
    0  c  only_standby      timeline 1, lsn 0/5100
at 40s ask b: nothing
    follows  a
  holds no vote
  says can_promise
at 52s ask b: nothing
    no_primary
    standbys_missing  b  in_hand 2, needed 3
  keeps the lease above term 4
  fence in 7s
  says can_promise abstains
  look again in 50ms
  candidates
    -  a  not_accepting     reach silent, message 'timeout expired'
    -  b  standbys_missing  in_hand 2, needed 3
    -  c  standbys_missing  in_hand 2, needed 3
