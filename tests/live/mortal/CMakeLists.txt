# pgcm once more, out of the very objects, but that its operations can be told to die at a step.
add_executable(mortal_pgcm EXCLUDE_FROM_ALL mortal.cpp $<TARGET_OBJECTS:pgcm>)
target_link_libraries(mortal_pgcm PRIVATE pgcm_agent pgcm_backup pgcm_bootstrap pgcm_commands pgcm_preflight pgcm_commit
    CLI11::CLI11)
foreach(operation 9hand_overERNS0_4SiteENS0_15HandOverRequestE 7promoteERNS0_4SiteENS0_14PromoteRequestE
        6followERNS0_4SiteENS0_13FollowRequestE 6rejoinERNS0_4SiteENS0_13RejoinRequestE)
    target_link_options(mortal_pgcm PRIVATE -Wl,--wrap=_ZN4pgcm6server${operation})
endforeach()
