# Completion of pgcm for fish.

# The words of the command line that are neither flags nor their values: the command and what follows it.
function __pgcm_words
    set -l value no
    for token in (commandline -opc)[2..-1]
        if test $value = yes
            set value no
            continue
        end
        switch $token
            case -c --config --color --timeout --view --replay --journal --export --since --explain --story --to --method --listen --why --for --cluster --name --address --addresses --pgdata --durability --position \
                --format --dbname --user --bind --output --dir --database --keep --via --tcp-timeout --at --bin-dir --set --reset --without -I --instance --http-port --http-config \
                --etcd --etcd-ca --etcd-cert --etcd-key --etcd-auth-file --repository --options --program --stanza --every --full-every --to-point --haproxy --pgbouncer --site
                set value yes
            case '-*'
            case '*'
                echo $token
        end
    end
end

# __pgcm_at WORD...: whether the words before the cursor begin so.
function __pgcm_at
    set -l words (__pgcm_words)
    set -l last (count $argv)
    test (count $words) -ge $last; and test "$words[1..$last]" = "$argv"
end

# Whether no command was given yet, or, after the named command, no part of it.
function __pgcm_needs_command
    test (count (__pgcm_words)) -eq 0
end
function __pgcm_needs_part
    set -l words (__pgcm_words)
    test (count $words) -eq 1; and test $words[1] = $argv[1]
end

# __pgcm_nodes [FIRST LAST]: the names in the configuration, a line each; nothing where there is none.
# They are those from the JSON key FIRST up to, but without, LAST. The order is nodes, witnesses, poolers, postgres.
function __pgcm_nodes
    set -l first nodes
    set -q argv[1]; and set first $argv[1]
    set -l last witnesses
    set -q argv[2]; and set last $argv[2]
    set -l tokens (commandline -opc)
    set -l file
    for i in (seq 2 (count $tokens))
        switch $tokens[$i]
            case -c --config -I --instance
                set file $tokens[$i] $tokens[(math $i + 1)]
            case '--config=*' '--instance=*'
                set file $tokens[$i]
        end
    end
    $tokens[1] $file config show --json 2>/dev/null </dev/null |
        sed -n -e '/^  "'$first'": /,/^  "'$last'": /{s/^      "name": "\(.*\)",$/\1/;t name' -e b -e :name \
            -e 's/\\\\\(["\\\\]\)/\1/g;p;}'
end

function __pgcm_instances
    set -l own ~/.config
    set -q XDG_CONFIG_HOME; and set own $XDG_CONFIG_HOME
    for file in /etc/pgcm/*.toml $own/pgcm/*.toml
        basename $file .toml | string match -v pgcm
    end
end

complete -c pgcm -f

complete -c pgcm -s c -l config -r -F -d 'Configuration file'
complete -c pgcm -s I -l instance -x -a '(__pgcm_instances)' -d 'One of several clusters on this host'
complete -c pgcm -l json -d 'Print JSON, even at a terminal'
complete -c pgcm -l table -d 'Print tables and text, even to a pipe'
complete -c pgcm -s v -l verbose -d 'Log more detail to standard error'
complete -c pgcm -s q -l quiet -d 'Log only errors'
complete -c pgcm -l color -x -a 'auto always never' -d Colour
complete -c pgcm -l timeout -x -d 'Timeout for each node or step, e.g. 30s'
complete -c pgcm -s h -l help -d 'Print help and exit'
complete -c pgcm -s V -l version -d 'Print the version and exit'

complete -c pgcm -n __pgcm_needs_command -a init -d "Make this host's server the first node of a cluster"
complete -c pgcm -n __pgcm_needs_command -a join -d 'Make this host a standby of a cluster, and a member of it'
complete -c pgcm -n __pgcm_needs_command -a alter -d 'Change the settings of a node, such as its priority'
complete -c pgcm -n __pgcm_needs_command -a remove -d 'Remove a node from the cluster'
complete -c pgcm -n __pgcm_needs_command -a rebuild -d 'Re-clone a standby from the primary'
complete -c pgcm -n __pgcm_needs_command -a restart -d 'Restart the server of a node, or all servers in turn'
complete -c pgcm -n __pgcm_needs_command -a settings -d 'Compare the settings of all servers, or change them everywhere'
complete -c pgcm -n __pgcm_needs_command -a probe -d 'Probe the nodes and print their state'
complete -c pgcm -n __pgcm_needs_command -a status -d 'Show the primary, the standbys, replication lag and alerts'
complete -c pgcm -n __pgcm_needs_command -a elect -d 'Show which node would be elected, and why'
complete -c pgcm -n __pgcm_needs_command -a promote -d 'Promote the local standby if the safety checks pass'
complete -c pgcm -n __pgcm_needs_command -a demote -d 'Turn the local server into a standby of the primary'
complete -c pgcm -n __pgcm_needs_command -a follow -d 'Point the local standby at the primary'
complete -c pgcm -n __pgcm_needs_command -a switchover -d 'Switch the primary role to a standby without data loss'
complete -c pgcm -n __pgcm_needs_command -a pause -d 'Pause automatic failover on all nodes'
complete -c pgcm -n __pgcm_needs_command -a maintenance -d 'Take one node out of service while failover stays on'
complete -c pgcm -n __pgcm_needs_command -a resume -d 'Resume automatic failover, or end the maintenance of a node'
complete -c pgcm -n __pgcm_needs_command -a sync-standby -d 'Compute synchronous_standby_names and set it'
complete -c pgcm -n __pgcm_needs_command -a watch -d 'Run the failover agent for the local node'
complete -c pgcm -n __pgcm_needs_command -a serve -d 'Publish the state of the cluster over HTTP'
complete -c pgcm -n __pgcm_needs_command -a config -d 'Check, show, change, import or generate the configuration'
complete -c pgcm -n __pgcm_needs_command -a history -d 'Show the events and decisions of the local agent'
complete -c pgcm -n __pgcm_needs_command -a witness -d 'Add or remove a server that only votes'
complete -c pgcm -n __pgcm_needs_command -a recover -d 'Make the surviving nodes the cluster after the majority is lost'
complete -c pgcm -n __pgcm_needs_command -a rotate -d 'Replace the passwords of the roles and the admin key'
complete -c pgcm -n __pgcm_needs_command -a hand-back -d 'End the management of the local server'
complete -c pgcm -n __pgcm_needs_command -a hba -d 'List or change the entries of pg_hba.conf on all nodes'
complete -c pgcm -n __pgcm_needs_command -a dsn -d 'Print a connection string by which clients find the primary'
complete -c pgcm -n __pgcm_needs_command -a pooler -d 'List, add or remove the PgBouncers that follow the primary'
complete -c pgcm -n __pgcm_needs_command -a operation -d 'Show, wait for or cancel the work that the agents carry out'
complete -c pgcm -n __pgcm_needs_command -a upgrade -d 'Upgrade all nodes to a new major version of PostgreSQL'
complete -c pgcm -n __pgcm_needs_command -a backup -d 'Set up archiving and backups, take one, or test a restore'
complete -c pgcm -n __pgcm_needs_command -a restore -d 'Restore the whole cluster to a point in time'

complete -c pgcm -n '__pgcm_at init' -l cluster -x -d 'Cluster name'
complete -c pgcm -n '__pgcm_at init; or __pgcm_at join' -l address -x -d 'Address that the other nodes connect to'
complete -c pgcm -n '__pgcm_at init; or __pgcm_at join' -l name -x -d 'Node name'
complete -c pgcm -n '__pgcm_at init; or __pgcm_at join' -l pgdata -x -a '(__fish_complete_directories)' -d "The server's data directory"
complete -c pgcm -n '__pgcm_at join' -l site -x -d 'The site of this node'
complete -c pgcm -n '__pgcm_at join' -l passive -d 'No vote and no promotion until its site is active'
complete -c pgcm -n '__pgcm_at init' -l adopt -d 'Only adopt a running server'
for command in init join
    complete -c pgcm -n "__pgcm_at $command" -l before-pause -d 'Rehearse a takeover while Patroni is not paused'
end
complete -c pgcm -n '__pgcm_at init' -l etcd -x -d 'Keep the lease in this etcd'
complete -c pgcm -n '__pgcm_at init' -l etcd-ca -r -F -d 'Certificate authority of etcd'
complete -c pgcm -n '__pgcm_at init' -l etcd-cert -r -F -d 'Client certificate for etcd'
complete -c pgcm -n '__pgcm_at init' -l etcd-key -r -F -d 'Key of that certificate'
complete -c pgcm -n '__pgcm_at init' -l etcd-auth-file -r -F -d 'File with the user and password for etcd'
complete -c pgcm -n '__pgcm_at init' -l http-port -x -d 'HTTP port of the agents'
complete -c pgcm -n '__pgcm_at init' -l durability -x -a 'auto strict relaxed async adaptive' -d 'When commits wait for a standby'
complete -c pgcm -n '__pgcm_at init' -l restart -d 'Restart the server if needed, disconnecting its clients'
complete -c pgcm -n '__pgcm_at settings' -l reset -x -d 'Remove a parameter'
complete -c pgcm -n '__pgcm_at settings' -l restart -d 'Follow with a rolling restart if a parameter requires it'
complete -c pgcm -n '__pgcm_at alter; or __pgcm_at remove; or __pgcm_at rebuild; or __pgcm_at restart' -a '(__pgcm_nodes)' -d Node
complete -c pgcm -n '__pgcm_needs_part maintenance; or __pgcm_needs_part pause; or __pgcm_needs_part resume' -a '(__pgcm_nodes)' -d Node
complete -c pgcm -n '__pgcm_at restart' -l rolling -d 'Restart each standby, then switch over'
complete -c pgcm -n '__pgcm_at restart' -l pending -d 'Only the servers with a changed setting or a new binary'
complete -c pgcm -n '__pgcm_at probe' -a '(__pgcm_nodes nodes poolers)' -d 'Node or witness'
complete -c pgcm -n '__pgcm_at probe; or __pgcm_at status' -s i -l inventory -d 'Include sizes'
complete -c pgcm -n '__pgcm_at status' -l view -r -F -d 'Assess a saved view'
complete -c pgcm -n '__pgcm_at status' -s w -l watch -d 'Refresh every scan_period'
complete -c pgcm -n '__pgcm_at status' -l wait -d 'Wait until the cluster is healthy'
complete -c pgcm -n '__pgcm_at status' -l plugin -d 'Use the output and exit codes of Nagios plugins'
complete -c pgcm -n '__pgcm_at elect' -l without -x -a '(__pgcm_nodes)' -d 'What would happen if this node were lost'
complete -c pgcm -n '__pgcm_at elect' -l view -r -F -d 'Evaluate a saved view or journal'
complete -c pgcm -n '__pgcm_at elect' -l replay -r -F -d 'Replay the decisions of a journal or bundle'
complete -c pgcm -n '__pgcm_at history' -l timeline -d 'Only the main events of all nodes'
complete -c pgcm -n '__pgcm_at history' -l report -d 'What a bug report needs, from all nodes'
complete -c pgcm -n '__pgcm_at history' -l local -d 'Connect to no other node'
complete -c pgcm -n '__pgcm_at history' -l since -x -d 'Start of the period: 2h, or a time'
complete -c pgcm -n '__pgcm_at history' -l explain -x -d 'One decision in full, by its number'
complete -c pgcm -n '__pgcm_at history' -l story -x -d 'Print one decision as a test case'
complete -c pgcm -n '__pgcm_at history' -l export -r -F -d 'Export a support bundle'
complete -c pgcm -n '__pgcm_at history' -l journal -r -F -d 'Read this journal or bundle'
complete -c pgcm -n '__pgcm_at promote' -l force -d 'Override failed safety checks'
complete -c pgcm -n '__pgcm_at promote' -l why -x -d 'Reason for --force, recorded in the history'
complete -c pgcm -n '__pgcm_at demote; or __pgcm_at follow' -l to -x -a '(__pgcm_nodes)' -d 'The primary to follow'
complete -c pgcm -n '__pgcm_at demote' -l method -x -a 'auto rewind basebackup pgbackrest barman' -d 'Rejoin method'
complete -c pgcm -n '__pgcm_at switchover' -l to -x -a '(__pgcm_nodes)' -d 'The standby to promote'
complete -c pgcm -n '__pgcm_at switchover' -l at -x -d 'Schedule it, e.g. 02:00 (UTC) or 30m'
complete -c pgcm -n '__pgcm_at switchover' -l cancel -d 'Cancel the scheduled switchover, or that of a site'
complete -c pgcm -n '__pgcm_at switchover' -l site -x -d 'Make this site the active one'
complete -c pgcm -n '__pgcm_at switchover' -l force -d 'Accept a node with a defect, or a site with a member down'
complete -c pgcm -n '__pgcm_at resume' -l force -d 'Go on without a site that may have taken over'
complete -c pgcm -n '__pgcm_at pause; or __pgcm_at maintenance' -l why -x -d 'Reason, shown by pgcm status'
complete -c pgcm -n '__pgcm_at pause' -l for -x -d 'End the pause after this time'
complete -c pgcm -n '__pgcm_at dsn' -l format -x -a 'libpq uri jdbc asyncpg' -d 'Syntax of the connection string'
complete -c pgcm -n '__pgcm_at dsn' -l readers -d 'For read-only clients, which prefer a standby'
complete -c pgcm -n '__pgcm_at dsn' -l pooler -d 'Through the poolers'
complete -c pgcm -n '__pgcm_at dsn' -l site -x -d 'List the hosts of this site first'
complete -c pgcm -n '__pgcm_at dsn' -l via -x -d 'Through a load balancer or a virtual IP address'
complete -c pgcm -n '__pgcm_at dsn' -l tcp-timeout -x -d 'Give up on a silent server after this time'
complete -c pgcm -n '__pgcm_at dsn' -l dbname -x -d "The application's database"
complete -c pgcm -n '__pgcm_at dsn' -l user -x -d "The application's role"
complete -c pgcm -n '__pgcm_at operation' -l wait -d 'Report its progress until it ends'
complete -c pgcm -n '__pgcm_at operation' -l cancel -d 'End it after the running step'
complete -c pgcm -n '__pgcm_at upgrade' -l to -x -d 'The new major version'
complete -c pgcm -n '__pgcm_at upgrade' -l check -d 'Only report whether each node is ready'
complete -c pgcm -n '__pgcm_at upgrade' -l bin-dir -x -a '(__fish_complete_directories)' -d "The new version's programs on every node"
complete -c pgcm -n '__pgcm_at upgrade' -l set -x -d 'A setting for the new version; may be repeated'
complete -c pgcm -n '__pgcm_at upgrade' -l no-link -d 'Never use hard links: each node keeps its old data'
complete -c pgcm -n '__pgcm_at upgrade' -l rollback -d 'Return to the old copy, and lose the writes since the upgrade'
complete -c pgcm -n '__pgcm_at upgrade' -l finish -d 'Delete the unused copy on all nodes'
complete -c pgcm -n '__pgcm_at upgrade' -l abandon -d 'Leave an upgrade whose primary is lost'
complete -c pgcm -n '__pgcm_at init' -l restore -d 'Take the data from a backup repository'
for command in init 'backup setup' 'backup drill'
    complete -c pgcm -n "__pgcm_at $command" -l repository -x -a '(__fish_complete_directories)' -d 'A directory that all hosts share'
    complete -c pgcm -n "__pgcm_at $command" -l options -r -F -d "pgBackRest's options"
    complete -c pgcm -n "__pgcm_at $command" -l program -r -F -d 'Use this program instead of pgBackRest'
    complete -c pgcm -n "__pgcm_at $command" -l stanza -x -d 'The name in the repository'
end
for command in init 'backup setup'
    complete -c pgcm -n "__pgcm_at $command" -l take-over -d 'Use the repository although another cluster seems to'
    complete -c pgcm -n "__pgcm_at $command" -l every -x -d 'Time between backups, or off'
    complete -c pgcm -n "__pgcm_at $command" -l full-every -x -d 'Time between full backups'
end
for command in init restore 'backup drill'
    complete -c pgcm -n "__pgcm_at $command" -l to -x -d 'A time or an LSN'
    complete -c pgcm -n "__pgcm_at $command" -l to-point -x -d 'A restore point'
    complete -c pgcm -n "__pgcm_at $command" -l timeline -x -d 'The timeline to follow'
    complete -c pgcm -n "__pgcm_at $command" -l partial -d 'Accept a result that stops short of the target'
end
complete -c pgcm -n '__pgcm_at backup drill' -l keep -d 'Leave the copy running'
complete -c pgcm -n '__pgcm_at backup drill' -l remove -d 'Stop and remove that copy'
complete -c pgcm -n '__pgcm_at backup drill' -l dir -x -a '(__fish_complete_directories)' -d 'Restore there, on any host'
complete -c pgcm -n '__pgcm_at backup setup' -l replace -d 'Replace an archive_command that is in use'
complete -c pgcm -n '__pgcm_at backup now' -l full -d 'A full backup'
complete -c pgcm -n '__pgcm_at restore' -l undo -d 'Return to the data from before the restore'
complete -c pgcm -n '__pgcm_at restore' -l finish -d 'Delete the kept data on all nodes'
complete -c pgcm -n '__pgcm_at restore' -l abandon -d 'Leave a restore whose primary is lost'
for command in init remove rebuild restart settings promote demote switchover maintenance pause recover upgrade 'config monitor' 'witness remove' 'hba add' 'hba remove' \
    restore 'backup setup' 'backup off' rotate hand-back
    complete -c pgcm -n "__pgcm_at $command" -s y -l yes -d 'Do not prompt for confirmation'
end
for command in init join alter remove rebuild restart settings promote demote follow switchover maintenance pause resume sync-standby watch \
    recover operation upgrade 'config set' 'config unset' 'config monitor' 'config pgbouncer' 'witness add' 'witness remove' 'hba add' \
    'hba remove' 'pooler add' 'pooler remove' restore 'backup setup' 'backup now' 'backup drill' 'backup off' rotate hand-back
    complete -c pgcm -n "__pgcm_at $command" -s n -l dry-run -d 'Show what would be done, without changing anything'
end
complete -c pgcm -n '__pgcm_at watch' -l once -d 'Run one iteration, for cron and timers'
complete -c pgcm -n '__pgcm_at hand-back' -l force -d 'Although the routes of the clients end'
complete -c pgcm -n '__pgcm_at serve' -l routes -d 'Keep the proxies in line with the members'
complete -c pgcm -n '__pgcm_at serve' -l haproxy -r -F -d 'The file of HAProxy'
complete -c pgcm -n '__pgcm_at serve' -l pgbouncer -x -a '(__fish_complete_directories)' -d 'The directory of PgBouncer'
complete -c pgcm -n '__pgcm_at serve' -l http-config -r -F -d 'HTTP settings for a directory'
complete -c pgcm -n '__pgcm_at serve' -l listen -x -d 'Listen here; may be repeated'

complete -c pgcm -n '__pgcm_needs_part config' -a check -d 'Examine the file, this host and all servers'
complete -c pgcm -n '__pgcm_needs_part config' -a show -d 'Print the effective configuration, secrets masked'
complete -c pgcm -n '__pgcm_needs_part config' -a import -d 'Convert the configuration of Patroni or pgClusterMonitor'
complete -c pgcm -n '__pgcm_at config check' -l offline -d 'Check the file and this host, without connecting'
complete -c pgcm -n '__pgcm_needs_part config' -a init -d 'Print a configuration for the cluster that already runs'
complete -c pgcm -n '__pgcm_at config import' -F
complete -c pgcm -n '__pgcm_needs_part config' -a set -d 'Set keys for the whole cluster'
complete -c pgcm -n '__pgcm_needs_part config' -a unset -d 'Remove cluster-wide keys'
complete -c pgcm -n '__pgcm_needs_part config' -a haproxy -d 'Print a configuration of HAProxy for this cluster'
complete -c pgcm -n '__pgcm_at config haproxy' -l bind -x -d 'Where HAProxy listens for the primary'
complete -c pgcm -n '__pgcm_needs_part config' -a monitor -d 'Write the configuration of a monitoring host'
complete -c pgcm -n '__pgcm_at config monitor' -F
complete -c pgcm -n '__pgcm_at config monitor' -l routes -d 'Also write a key'
complete -c pgcm -n '__pgcm_at config monitor' -l address -x -d 'Admit this address or network'
complete -c pgcm -n '__pgcm_needs_part config' -a pgbouncer -d 'Print pgbouncer.ini for this cluster, or write the file of each node'
complete -c pgcm -n '__pgcm_at config pgbouncer' -l output -x -a '(__fish_complete_directories)' -d 'Write the file of each node here'
complete -c pgcm -n '__pgcm_at config pgbouncer' -l dir -x -a '(__fish_complete_directories)' -d 'Where PgBouncer has the files'
complete -c pgcm -n '__pgcm_at config pgbouncer' -l database -x -d 'A database that follows the primary; may be repeated'
complete -c pgcm -n '__pgcm_at config pgbouncer' -l keep -x -d 'An entry of pgbouncer.ini that stays; may be repeated'

complete -c pgcm -n '__pgcm_needs_part witness' -a add -d 'Add a witness'
complete -c pgcm -n '__pgcm_needs_part witness' -a remove -d 'Remove a witness'
complete -c pgcm -n '__pgcm_at witness add; or __pgcm_at pooler add' -l site -x -d 'Its site'
complete -c pgcm -n '__pgcm_at witness remove' -a '(__pgcm_nodes witnesses poolers)' -d Witness

complete -c pgcm -n '__pgcm_needs_part backup' -a setup -d 'Archive to a repository from all nodes, and schedule backups'
complete -c pgcm -n '__pgcm_needs_part backup' -a now -d 'Take a backup on the primary, and wait for it'
complete -c pgcm -n '__pgcm_needs_part backup' -a list -d 'Show the backups, and what can be restored'
complete -c pgcm -n '__pgcm_needs_part backup' -a drill -d 'Restore beside the local server, and check the result'
complete -c pgcm -n '__pgcm_needs_part backup' -a off -d 'Stop archiving and taking backups'

complete -c pgcm -n '__pgcm_needs_part pooler' -a list -d 'Show where each pooler points'
complete -c pgcm -n '__pgcm_needs_part pooler' -a add -d 'Let the agents pause and repoint a PgBouncer'
complete -c pgcm -n '__pgcm_needs_part pooler' -a remove -d 'Leave a PgBouncer alone from now on'
complete -c pgcm -n '__pgcm_at pooler remove' -a '(__pgcm_nodes poolers postgres)' -d Pooler

complete -c pgcm -n '__pgcm_needs_part hba' -a list -d 'Print the entries of each node'
complete -c pgcm -n '__pgcm_needs_part hba' -a add -d 'Add an entry on all nodes'
complete -c pgcm -n '__pgcm_needs_part hba' -a remove -d 'Remove an entry on all nodes'
complete -c pgcm -n '__pgcm_at alter' -l addresses -x -a '(__pgcm_nodes)' -d 'New addresses of nodes, without a primary'
complete -c pgcm -n '__pgcm_at hba add' -l position -x -d 'Place among the cluster entries'
