# Real clusters: tests/runner runs each class of a test in namespaces of its own.
set(live ${CMAKE_CURRENT_SOURCE_DIR})

add_subdirectory(mortal)
add_dependencies(tests_faults mortal_pgcm)
add_dependencies(tests_planned mortal_pgcm)

# pgcm_live_test(NAME GROUP group COMMAND word... [NEEDS need...])
function(pgcm_live_test name)
    pgcm_test(live_${name} LABELS cluster TIMEOUT 900 ${ARGN}
        PROPERTIES ENVIRONMENT PGCM_MORTAL_PGCM=$<TARGET_FILE:mortal_pgcm>)
endfunction()

# pgcm_live_files(GROUP NAME... [NEEDS need...]): one test for each NAME_test.py.
function(pgcm_live_files group)
    cmake_parse_arguments(PARSE_ARGV 1 files "" "" NEEDS)
    foreach(name ${files_UNPARSED_ARGUMENTS})
        pgcm_live_test(${name} GROUP ${group} NEEDS ${files_NEEDS} COMMAND ${PGCM_PYTHON} -B ${live}/${name}_test.py)
    endforeach()
endfunction()

# pgcm_matrix_test(NAME NEED VERSION FILE[:TEST...] [LABEL...]): in the group that the variable `group` names.
function(pgcm_matrix_test name need version tests)
    if(version MATCHES "^(12|14|16|1.\\..*)$")
        list(APPEND need micromamba)
    endif()
    pgcm_live_test(${name} GROUP ${group} NEEDS ${need} COMMAND ${live}/matrix --only ${tests} ${version} LABELS ${ARGN})
endfunction()

pgcm_live_files(default quickstart defaults bootstrap_schema)

pgcm_live_files(production applications bootstrap guarantee readiness second_primary settings site_settings smart_shutdown
    switchover_cascade switchover_outage untrusted_role)
pgcm_live_files(production prewarm state_directory without_systemd NEEDS root)

pgcm_live_files(wal blocked_replay broken_wal forked_segment requested_timeline slot_names slow_rejoin stale_walsender
    standby_start waiting_start)
# Its other class needs a newer server, and is in the group versions.
pgcm_live_test(wal_consumers GROUP wal COMMAND ${PGCM_PYTHON} -B ${live}/wal_consumers_test.py Switchover)
pgcm_live_files(wal exhaustion NEEDS root)

pgcm_live_files(archive archive removed_wal slow_archive taken_timeline)
set_tests_properties(live_slow_archive PROPERTIES TIMEOUT 1560)  # each case sets up a cluster

pgcm_live_files(liveness old_promises repair resume slot_copies stuck_server)
set(mixed_releases NEEDS hosts COMMAND ${PGCM_PYTHON} -B ${live}/mixed_releases_test.py)
pgcm_live_test(mixed_releases GROUP liveness ${mixed_releases} MixedReleases Downgrade)
pgcm_live_test(latest_release GROUP backup ${mixed_releases} LatestRelease LatestReleaseUnderLoad)

pgcm_live_files(unlisted unlisted_faults NEEDS root)

pgcm_live_files(guarantee during_operations full_server placement third_voter)

pgcm_live_files(rejoin own_files rejoin_power NEEDS root)
pgcm_live_test(removal GROUP rejoin NEEDS root COMMAND ${PGCM_PYTHON} -B ${live}/removal_test.py Rejoin)

pgcm_live_files(network broken_link link_outage networks new_addresses packet_loss slow_network without_promises
    NEEDS root)

pgcm_live_files(membership admin audit cluster_config init_durability membership_change recover rotate witness)
pgcm_live_files(membership membership_reload)
pgcm_live_files(membership admin_hosts recover_hosts NEEDS hosts)

# pgcm_planned_test(NAME NEED FILE [CLASS]): in the group that the variable `group` names.
function(pgcm_planned_test name need file)
    pgcm_live_test(${name} GROUP ${group} NEEDS ${need} COMMAND ${PGCM_PYTHON} -B ${live}/${file}_test.py ${ARGN})
endfunction()
set(group planned)
pgcm_planned_test(client_configuration root client_configuration)
pgcm_planned_test(pooler root pooler)
pgcm_planned_test(planned root planned)
pgcm_planned_test(restart_result root restart_result)
pgcm_planned_test(command_pairs root command_pairs)
pgcm_planned_test(planned_hosts hosts planned_hosts Routine)
pgcm_planned_test(manual_planned hosts manual_planned)

set(group sites)
pgcm_planned_test(sites_passive_site root sites PassiveSite)
pgcm_planned_test(sites_switch root sites Switch)
pgcm_planned_test(sites_interrupted_switch root sites InterruptedSwitch)
pgcm_planned_test(sites_switch_with_losses root sites SwitchWithLosses)
pgcm_planned_test(sites_switch_with_witnesses root sites SwitchWithWitnesses)
pgcm_planned_test(sites_routes root sites_routes Routes)
pgcm_planned_test(sites_long_outage root sites_maintenance LongOutage)
pgcm_planned_test(sites_major_upgrade root sites_maintenance MajorUpgrade)
pgcm_planned_test(takeover_site_was_down root takeover SiteWasDown)
pgcm_planned_test(takeover_site_kept_running root takeover SiteKeptRunning)
pgcm_planned_test(takeover_shared_repository root takeover SharedRepository)
pgcm_planned_test(takeover_missed_restore root takeover MissedRestore)
pgcm_planned_test(takeover_nothing_was_lost root takeover NothingWasLost)
pgcm_planned_test(takeover_with_witnesses root takeover TakeoverWithWitnesses)
pgcm_planned_test(takeover_cold_start root takeover ColdStart)

set(group upgrade)
pgcm_planned_test(major_upgrade root major_upgrade Upgrade)
pgcm_planned_test(major_upgrade_interrupted root major_upgrade Interrupted)
pgcm_planned_test(abandoned_rollback root major_upgrade AbandonedRollback)
pgcm_planned_test(released_upgrade hosts released_operations Upgrade)
pgcm_planned_test(removal_upgrade root removal Upgrade)
pgcm_planned_test(major_upgrade_hosts hosts planned_hosts Upgrade)
pgcm_planned_test(upgrade_power hosts upgrade_power PowerLoss.test_upgrade)
pgcm_planned_test(rollback_power hosts upgrade_power PowerLoss.test_rollback)

set(group upgrade_sites)
pgcm_planned_test(upgrade_methods root upgrade_methods Methods)
pgcm_planned_test(upgrade_little_space root upgrade_methods LittleSpace)
pgcm_planned_test(upgrade_two_nodes root upgrade_methods TwoNodes)
pgcm_planned_test(upgrade_writes root upgrade_methods Writes)
pgcm_planned_test(upgrade_failover_slot root upgrade_methods FailoverSlot)
pgcm_planned_test(upgrade_site root upgrade_site Check)
pgcm_planned_test(upgrade_files root upgrade_site Files)
pgcm_planned_test(upgrade_to_19 root upgrade_site Nineteen)
pgcm_planned_test(upgrade_early_17 "root;micromamba" upgrade_site EarlySeventeen)

set(group backup)
pgcm_planned_test(archive_gap root archive_gap)
pgcm_planned_test(backup_setup root backup SetUp AsynchronousArchiving Layouts SiteProgram RotatedKey NewCluster
    MissedFinish)
pgcm_planned_test(manual_backup hosts manual_backup)
pgcm_planned_test(backup_upgrade root backup MajorUpgrade)

set(group repository)
pgcm_planned_test(retention root repository Retention DamagedPages NewestDamagedPages)
pgcm_planned_test(site_options root repository SiteOptions)
pgcm_planned_test(site_archiving root repository SiteArchiving)
pgcm_planned_test(trials root repository Trials)
pgcm_planned_test(damaged_archive root restore_result DamagedArchive)
pgcm_planned_test(restore_targets root restore_result Targets Failovers)
pgcm_planned_test(restore_limits root restore_result Limits)
pgcm_planned_test(upgrade_backups root upgrade_backups)
pgcm_planned_test(pgbackrest_debian12 "root;micromamba" restore_result Debian12)
pgcm_planned_test(pgbackrest_debian13 "root;micromamba" restore_result Debian13)
pgcm_planned_test(pgbackrest_unstable "root;micromamba" restore_result DebianUnstable)

set(group restore)
pgcm_planned_test(restore root backup Restore)
pgcm_planned_test(restore_effects root restore_result Triggers Subscriptions)
pgcm_planned_test(released_restore hosts released_operations Restore)
pgcm_planned_test(restore_hosts hosts restore_hosts Failovers)
pgcm_planned_test(restore_power hosts restore_hosts PowerLoss)
pgcm_matrix_test(backup_17.Restore root 17 backup:Restore)
pgcm_matrix_test(backup_17.NewCluster root 17 backup:NewCluster)
set_tests_properties(live_restore_hosts live_restore_power live_upgrade_power live_rollback_power live_upgrade_methods
    live_upgrade_writes PROPERTIES TIMEOUT 1560)

pgcm_live_files(power power_cut NEEDS hosts)

pgcm_live_files(clients site_pooler)
# pgcm_drivers_test(NAME CLASS...)
function(pgcm_drivers_test name)
    pgcm_live_test(${name} GROUP clients NEEDS hosts COMMAND ${PGCM_PYTHON} -B ${live}/drivers_test.py ${ARGN})
    set_tests_properties(live_${name} PROPERTIES TIMEOUT 1500)
endfunction()
pgcm_drivers_test(drivers Drivers Haproxy)
pgcm_drivers_test(virtual_ip VirtualIp VirtualIpInUpgrade)
pgcm_drivers_test(long_query LongQuery)
pgcm_live_files(clients routes NEEDS hosts)

# pgcm_fleets_test(NAME FILE [CLASS...] [NEEDS need...])
function(pgcm_fleets_test name file)
    cmake_parse_arguments(PARSE_ARGV 2 test "" "" NEEDS)
    pgcm_live_test(${name} GROUP fleets NEEDS ${test_NEEDS}
        COMMAND ${PGCM_PYTHON} -B ${live}/${file}_test.py ${test_UNPARSED_ARGUMENTS})
endfunction()
pgcm_live_test(etcd_failover GROUP default COMMAND ${PGCM_PYTHON} -B ${live}/etcd_test.py Failover)
pgcm_fleets_test(etcd etcd BadInput PhysicalCopy OneEndpoint Operation ThreeNodes LastNode Recover)
pgcm_fleets_test(etcd.SlowLogin etcd SlowLogin)
pgcm_fleets_test(etcd_mode etcd_mode)
pgcm_fleets_test(two_nodes_etcd two_nodes Etcd)
pgcm_fleets_test(two_nodes_witness two_nodes Witness)
pgcm_fleets_test(two_nodes_administration two_nodes Administration)
pgcm_fleets_test(two_nodes_promoted_by_hand two_nodes PromotedByHand)
pgcm_fleets_test(fleet fleet)
pgcm_fleets_test(whole_site whole_site)
pgcm_fleets_test(etcd_hosts etcd_hosts NEEDS hosts)
pgcm_fleets_test(instances instances NEEDS hosts)
pgcm_fleets_test(from_patroni_two from_patroni TwoNodes NEEDS hosts)
pgcm_fleets_test(from_patroni_three from_patroni ThreeNodes NEEDS hosts)
pgcm_fleets_test(from_patroni_site from_patroni Site NEEDS hosts)

pgcm_live_files(hosts reboot shutdown package upgrade bootstrap_hosts sudo life ordinary NEEDS hosts)
pgcm_live_files(manual newcomer manual_operations manual_monitoring manual_scripting NEEDS hosts)
set(group manual)
pgcm_planned_test(manual_setup hosts manual_setup NewCluster Adoption ByHand)
pgcm_planned_test(manual_build hosts manual_setup Build)
set_tests_properties(live_manual_build PROPERTIES RUN_SERIAL TRUE)  # it configures the build directory again

pgcm_live_files(ansible ansible production NEEDS hosts)
set_tests_properties(live_production PROPERTIES TIMEOUT 1800)
set_tests_properties(live_ansible PROPERTIES TIMEOUT 1500)

set(on_debian13 env PGCM_TEST_DEBIAN=13 ${PGCM_PYTHON} -B)
# pgcm_debian13_test(GROUP FILE [CLASS...])
function(pgcm_debian13_test group file)
    pgcm_live_test(debian13_${file} GROUP ${group} NEEDS hosts COMMAND ${on_debian13} ${live}/${file}_test.py ${ARGN}
        LABELS uses:debian13_package uses:debian13_image)
endfunction()
# The groups hosts and manual, without what installs a program that was built for Debian 12.
foreach(file reboot shutdown package bootstrap_hosts sudo life ordinary)
    pgcm_debian13_test(debian13 ${file})
endforeach()
foreach(file newcomer manual_operations manual_monitoring manual_scripting)
    pgcm_debian13_test(debian13_manual ${file})
endforeach()
pgcm_debian13_test(debian13_manual manual_setup NewCluster Adoption)
pgcm_debian13_test(debian13_tools planned_hosts Routine)
pgcm_debian13_test(debian13_tools manual_planned)
pgcm_debian13_test(debian13_tools etcd_hosts)
pgcm_debian13_test(debian13_tools from_patroni ThreeNodes)

pgcm_live_files(live sync sync_modes slots doctor dry_run commands container screen service bad_input nasty_names pause
    switchover history adopt restart role hostile_schema http haproxy browser)
pgcm_live_files(live hooks example_hooks examples directories seed NEEDS root)
pgcm_live_test(playground GROUP live COMMAND ${live}/playground_test.sh)

pgcm_live_files(faults crash conflict hung killed_agent interrupted durability rejoin_faults site_commands
    adopted_standby beside_agent)
foreach(class Unfinished Outlived Unstartable)
    pgcm_live_test(unfinished.${class} GROUP faults COMMAND ${PGCM_PYTHON} -B ${live}/unfinished_test.py ${class})
endforeach()
pgcm_live_files(faults partition lease sick NEEDS root)
pgcm_live_files(faults disk NEEDS root fuse)
# The agents of a switchover die at each step that they take.
foreach(quorum Any Majority)
    string(TOLOWER ${quorum} name)
    pgcm_live_test(killed_switchover_${name} GROUP faults
        COMMAND ${PGCM_PYTHON} -B ${live}/killed_switchover_test.py ${quorum})
endforeach()

# All other groups run on PostgreSQL 15. tests/live/matrix runs any file on any version.
pgcm_live_files(versions logical NEEDS root)
set(group versions)
set(crashes crash Crash.test_host_of_the_primary_dies Crash.test_primary_crashes_and_hands_over
    Crash.test_primary_crashes_and_is_restarted)
list(JOIN crashes : crashes)
foreach(version 12 13 14 16 17 19)
    pgcm_matrix_test(matrix_${version}.Privileges root ${version} privileges)
    pgcm_matrix_test(matrix_${version}.Crash root ${version} ${crashes})
    pgcm_matrix_test(matrix_${version}.Conflict root ${version} conflict:Conflict.test_second_primary)
    pgcm_matrix_test(matrix_${version}.Asynchronous root ${version} lease:Asynchronous.test_primary_cut_off quiet)
    pgcm_matrix_test(matrix_${version}.Witness root ${version} lease:Witness.test_host_killed quiet)
    pgcm_matrix_test(matrix_${version}.Role root ${version} role quiet)
endforeach()
# One command a host, and a former primary that comes back.
foreach(version 13 17 18 19)
    pgcm_matrix_test(newcomer_versions.${version} hosts ${version}
        newcomer:Newcomer.test_1_one_command_a_host:Newcomer.test_2_the_primary_is_lost_and_comes_back)
endforeach()
foreach(version 17 18 19)
    pgcm_matrix_test(slots_versions.${version} root ${version} wal_consumers:Slots)
endforeach()
pgcm_planned_test(replaced_slot root newer_slots ReplacedSlot)
pgcm_matrix_test(idle_slots_18 root 18 newer_slots:IdleTimeout)
pgcm_matrix_test(idle_copies_18 root 18 newer_slots:IdleCopies)
pgcm_matrix_test(invalid_failover_slot_19 root 19 newer_slots:InvalidFailoverSlot)
pgcm_matrix_test(reserved_slot_19 root 19 newer_slots:ReservedSlot)
pgcm_matrix_test(low_wal_level_17 root 17.5 newer_slots:LowWalLevel)
pgcm_matrix_test(standby_slots_17 root 17.5 newer_slots:StandbySlots)
pgcm_matrix_test(stuck_slot_worker_18 root 18.3 newer_slots:StuckWorker)
pgcm_matrix_test(hand_back_slots_17 hosts 17 newer_slots:HandBack)
pgcm_matrix_test(oauth_validator_18 root 18 newer_slots:OAuthValidator)
pgcm_matrix_test(output_plugins_18 root 18 newer_slots:OutputPlugins)
pgcm_matrix_test(origins_18 root 18 settings:Settings.test_origins_that_a_start_could_not_restore)
foreach(version 13 18)
    pgcm_matrix_test(site_settings_versions.${version} root ${version} site_settings)
endforeach()
pgcm_matrix_test(site_settings_12 root 12 site_settings)
pgcm_matrix_test(taken_timeline_13 root 13 taken_timeline:CrashedStandby:SlowArchive:StallingArchive)
pgcm_matrix_test(after_boot_13 root 13 standby_start:AfterBoot)
foreach(version 13 19)
    pgcm_matrix_test(waiting_start_${version} root ${version} waiting_start:BatchJob)
    pgcm_matrix_test(starting_voter_${version} root ${version} waiting_start:LostPrimary)
endforeach()
pgcm_matrix_test(blocked_replay_19 root 19 blocked_replay)
pgcm_matrix_test(shutdown_timeout_19 root 19 failed_switchover:ShutdownTimeout:AsynchronousShutdownTimeout)
pgcm_matrix_test(stalled_receivers_19 root 19 failed_switchover:StalledReceivers)
pgcm_planned_test(lost_in_switchover root failed_switchover LostHost)
pgcm_matrix_test(after_boot_19 root 19 standby_start:AfterBoot)
# Where everybody may create in schema public, and pgcm's role is a superuser.
pgcm_matrix_test(hostile_schema_13 root 13 hostile_schema)

# pgcm_live_label(LABEL NAME...)
function(pgcm_live_label label)
    list(TRANSFORM ARGN PREPEND live_ OUTPUT_VARIABLE tests)
    set_property(TEST ${tests} APPEND PROPERTY LABELS ${label})
endfunction()
# Their timings are the shortest that are legal, and are to hold on two cores.
pgcm_live_label(quiet lease partition role logical hung switchover killed_switchover_majority)
pgcm_live_label(quiet reboot debian13_reboot)  # their writers need both cores
pgcm_live_label(quiet etcd.SlowLogin)  # each login takes etcd seconds of CPU time
pgcm_live_label(quiet unfinished.Unstartable)  # a start counts only if the agent sees the server listen before it exits
pgcm_live_label(uses:previous_release admin_hosts upgrade)
pgcm_live_label(uses:last_of_0_1 mixed_releases)
pgcm_live_label(uses:latest_release latest_release released_restore released_upgrade)
pgcm_live_label(uses:sshd ansible production)
pgcm_live_label(uses:patroni http from_patroni_two from_patroni_three from_patroni_site debian13_from_patroni)
# Directories have other sizes in memory than on ext4, and a seed compares sizes.
pgcm_live_label(disk upgrade_methods upgrade_writes)
pgcm_live_label(disk prewarm)  # a file in memory cannot leave the cache
