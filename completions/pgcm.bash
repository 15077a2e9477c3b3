# Completion of pgcm for bash; needs nothing beside bash 4.

# _pgcm_nodes PROGRAM OPTION [FIRST END]: the names in the configuration, a line each; nothing where there is none.
# They are those from the JSON key FIRST up to END. The order is nodes, witnesses, poolers, postgres.
_pgcm_nodes() {
    "$1" ${2:+"$2"} config show --json 2>/dev/null </dev/null |
        sed -n -e '/^  "'"${3:-nodes}"'": /,/^  "'"${4:-witnesses}"'": /{s/^      "name": "\(.*\)",$/\1/;t name' -e 'b' -e ':name' \
            -e 's/\\\(["\\]\)/\1/g;p;}'
}

# Those of the lines on standard input that begin with $1, quoted for the command line.
_pgcm_offer() {
    local line
    while IFS= read -r line; do
        [[ $line == "$1"* ]] && COMPREPLY+=("$(printf '%q' "$line")")
    done
}

_pgcm_instances() {
    local file
    for file in /etc/pgcm/*.toml "${XDG_CONFIG_HOME:-$HOME/.config}"/pgcm/*.toml; do
        [[ -e $file && $file != */pgcm.toml ]] && basename "$file" .toml
    done
}

# With -d as the second word, only directories.
_pgcm_files() {
    local line
    compopt -o filenames 2>/dev/null
    while IFS= read -r line; do COMPREPLY+=("$line"); done < <(compgen "${2:--f}" -- "$1")
}

_pgcm() {
    local commands="init join alter remove rebuild restart settings probe status elect promote demote follow switchover maintenance pause resume sync-standby watch serve config history witness recover hba dsn pooler operation upgrade backup restore rotate hand-back"
    local global="-c --config -I --instance --json --table -v --verbose -q --quiet --color --timeout -h --help -V --version"
    local cur=${COMP_WORDS[COMP_CWORD]} prev=${COMP_WORDS[COMP_CWORD-1]} command='' part='' config='' word i flags=''
    COMPREPLY=()

    # "--flag=value" comes as three words.
    if [[ $cur == = ]]; then
        cur=''
    elif [[ $prev == = ]]; then
        prev=${COMP_WORDS[COMP_CWORD-2]}
    fi

    for ((i = 1; i < COMP_CWORD; i++)); do
        word=${COMP_WORDS[i]}
        case $word in
            -c | --config | -I | --instance | --http-port | --http-config | --haproxy | --pgbouncer | --etcd | --etcd-ca | --etcd-cert | --etcd-key | --etcd-auth-file | --color | --timeout | --view | --replay | --journal | --export | --since | --explain | --story | --to | --method | --listen | --why | --for | --cluster | --name | --address | --addresses | --pgdata | --durability | --position | --format | --dbname | --user | --bind | --output | --dir | --database | --keep | --via | --tcp-timeout | --at | --bin-dir | --set | --reset | --without | --repository | --options | --program | --stanza | --every | --full-every | --to-point | --site)
                [[ ${COMP_WORDS[i+1]-} == = ]] && ((i++))
                ((++i < COMP_CWORD)) || continue
                [[ $word == -c || $word == --config ]] && config=--config=${COMP_WORDS[i]/#\~/$HOME}
                [[ $word == -I || $word == --instance ]] && config=--instance=${COMP_WORDS[i]}
                ;;
            -* | =) ;;
            *) if [[ -z $command ]]; then command=$word; elif [[ -z $part ]]; then part=$word; fi ;;
        esac
    done

    case $prev in
        -c | --config | --http-config | --haproxy | --view | --replay | --journal | --export | --etcd-ca | --etcd-cert | --etcd-key | --etcd-auth-file | --options | --program) _pgcm_files "$cur"; return ;;
        -I | --instance) _pgcm_offer "$cur" < <(_pgcm_instances); return ;;
        --pgdata | --output | --dir | --bin-dir | --repository | --pgbouncer) _pgcm_files "$cur" -d; return ;;
        --format) _pgcm_offer "$cur" < <(printf '%s\n' libpq uri jdbc asyncpg); return ;;
        --color) _pgcm_offer "$cur" < <(printf '%s\n' auto always never); return ;;
        --method) _pgcm_offer "$cur" < <(printf '%s\n' auto rewind basebackup pgbackrest barman); return ;;
        --durability) _pgcm_offer "$cur" < <(printf '%s\n' auto strict relaxed async adaptive); return ;;
        --addresses)
            compopt -o nospace 2>/dev/null  # =HOST follows
            _pgcm_offer "$cur" < <(_pgcm_nodes "${1/#\~/$HOME}" "$config")
            return
            ;;
        --without) _pgcm_offer "$cur" < <(_pgcm_nodes "${1/#\~/$HOME}" "$config"); return ;;
        --to) [[ $command =~ ^(upgrade|init|backup|restore)$ ]] || _pgcm_offer "$cur" < <(_pgcm_nodes "${1/#\~/$HOME}" "$config"); return ;;
        --timeout | --listen | --since | --explain | --story | --why | --for | --cluster | --name | --address | --position | --reset) return ;;
        --dbname | --user | --bind | --database | --via | --tcp-timeout | --at | --set | --http-port | --etcd) return ;;
        --stanza | --every | --full-every | --to-point | --site) return ;;
        --keep) [[ $command == backup ]] || return ;;
        --timeline) [[ $command == history ]] || return ;;
    esac

    if [[ $cur == -* ]]; then
        case $command in
            init) flags="--cluster --http-port --address --name --pgdata --adopt --before-pause --restart --durability --etcd --etcd-ca --etcd-cert --etcd-key --etcd-auth-file --restore --repository --options --program --stanza --every --full-every --take-over --to --to-point --timeline --partial -n --dry-run -y --yes" ;;
            join) flags="--site --passive --address --name --pgdata --before-pause -n --dry-run" ;;
            alter) flags="--addresses -n --dry-run" ;;
            remove | rebuild | recover | rotate) flags="-n --dry-run -y --yes" ;;
            hand-back) flags="--force -n --dry-run -y --yes" ;;
            restart) flags="--rolling --pending -n --dry-run -y --yes" ;;
            settings) flags="--restart --reset -n --dry-run -y --yes" ;;
            probe) flags="-i --inventory" ;;
            status) flags="--view -w --watch --wait -i --inventory --plugin" ;;
            elect) flags="--without --view --replay" ;;
            promote) flags="--force --why -n --dry-run -y --yes" ;;
            demote) flags="--to --method -n --dry-run -y --yes" ;;
            follow) flags="--to -n --dry-run" ;;
            switchover) flags="--site --to --at --cancel --force -n --dry-run -y --yes" ;;
            maintenance) flags="--why -n --dry-run -y --yes" ;;
            pause) flags="--why --for -n --dry-run -y --yes" ;;
            resume) flags="--force -n --dry-run" ;;
            sync-standby) flags="-n --dry-run" ;;
            watch) flags="--once -n --dry-run" ;;
            serve) flags="--listen --http-config --routes --haproxy --pgbouncer" ;;
            history) flags="--since --timeline --local --explain --story --export --report --journal" ;;
            dsn) flags="--format --readers --pooler --site --via --tcp-timeout --dbname --user" ;;
            operation) flags="--wait --cancel -n --dry-run" ;;
            upgrade) flags="--to --check --bin-dir --set --no-link --rollback --finish --abandon -n --dry-run -y --yes" ;;
            restore) flags="--to --to-point --timeline --partial --undo --finish --abandon -n --dry-run -y --yes" ;;
        esac
        case "$command $part" in
            'config check') flags="--offline" ;;
            'config set' | 'config unset' | 'pooler remove') flags="-n --dry-run" ;;
            'witness add' | 'pooler add') flags="--site -n --dry-run" ;;
            'config monitor') flags="--address --routes -n --dry-run -y --yes" ;;
            'config haproxy') flags="--bind" ;;
            'config pgbouncer') flags="--output --dir --database --keep -n --dry-run" ;;
            'witness remove' | 'hba remove') flags="-n --dry-run -y --yes" ;;
            'backup setup') flags="--repository --options --program --stanza --every --full-every --take-over --replace -n --dry-run -y --yes" ;;
            'backup now') flags="--full -n --dry-run" ;;
            'backup drill') flags="--to --to-point --timeline --partial --keep --remove --dir --repository --options --program --stanza -n --dry-run" ;;
            'backup off') flags="-n --dry-run -y --yes" ;;
            'hba add') flags="--position -n --dry-run -y --yes" ;;
        esac
        _pgcm_offer "$cur" < <(printf '%s\n' $flags $global)
        return
    fi

    case $command in
        '') _pgcm_offer "$cur" < <(printf '%s\n' $commands) ;;
        alter | maintenance | pause | resume) [[ -z $part ]] && _pgcm_offer "$cur" < <(_pgcm_nodes "${1/#\~/$HOME}" "$config") ;;
        remove | rebuild | restart) _pgcm_offer "$cur" < <(_pgcm_nodes "${1/#\~/$HOME}" "$config") ;;
        probe) _pgcm_offer "$cur" < <(_pgcm_nodes "${1/#\~/$HOME}" "$config" nodes poolers) ;;
        backup) [[ -z $part ]] && _pgcm_offer "$cur" < <(printf '%s\n' setup now list drill off) ;;
        hba) [[ -z $part ]] && _pgcm_offer "$cur" < <(printf '%s\n' list add remove) ;;
        witness)
            case $part in
                '') _pgcm_offer "$cur" < <(printf '%s\n' add remove) ;;
                remove) _pgcm_offer "$cur" < <(_pgcm_nodes "${1/#\~/$HOME}" "$config" witnesses poolers) ;;
            esac
            ;;
        pooler)
            case $part in
                '') _pgcm_offer "$cur" < <(printf '%s\n' list add remove) ;;
                remove) _pgcm_offer "$cur" < <(_pgcm_nodes "${1/#\~/$HOME}" "$config" poolers postgres) ;;
            esac
            ;;
        config)
            case $part in
                '') _pgcm_offer "$cur" < <(printf '%s\n' check show set unset import init monitor haproxy pgbouncer) ;;
                import | monitor) _pgcm_files "$cur" ;;
            esac
            ;;
    esac
}

complete -F _pgcm pgcm
