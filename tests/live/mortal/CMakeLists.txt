# pgcm once more, out of the very objects, but that its operations can be told to die at a step.
add_executable(mortal_pgcm EXCLUDE_FROM_ALL mortal.cpp $<TARGET_OBJECTS:pgcm>)
get_target_property(libraries_of_pgcm pgcm LINK_LIBRARIES)
target_link_libraries(mortal_pgcm PRIVATE ${libraries_of_pgcm})
foreach(operation 9hand_overERNS0_4SiteENS0_15HandOverRequestE 7promoteERNS0_4SiteENS0_14PromoteRequestE
        6followERNS0_4SiteENS0_13FollowRequestE 6rejoinERNS0_4SiteENS0_13RejoinRequestE)
    target_link_options(mortal_pgcm PRIVATE -Wl,--wrap=_ZN4pgcm6server${operation})
endforeach()
