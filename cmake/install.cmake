# cmake --install: the binary, and what stands around it in the places where each is looked for.
install(TARGETS pgcm RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})

if(WIN32)
    # Below the folder of PostgreSQL: bin has the libraries that pgcm needs.
    install(FILES README.md CHANGELOG.md LICENSE DESTINATION doc/pgcm)
    install(DIRECTORY docs DESTINATION doc/pgcm)
    install(FILES man/pgcm-service.1 DESTINATION doc/pgcm/man)
    file(GLOB examples ${PROJECT_SOURCE_DIR}/examples/*.toml ${PROJECT_SOURCE_DIR}/examples/*.sql)
    install(FILES ${examples} DESTINATION doc/pgcm/examples)
    return()
endif()

file(GLOB manuals_1 ${PROJECT_SOURCE_DIR}/man/*.1)
file(GLOB manuals_5 ${PROJECT_SOURCE_DIR}/man/*.5)
file(GLOB manuals_7 ${PROJECT_SOURCE_DIR}/man/*.7)
install(FILES ${manuals_1} DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${manuals_5} DESTINATION ${CMAKE_INSTALL_MANDIR}/man5)
install(FILES ${manuals_7} DESTINATION ${CMAKE_INSTALL_MANDIR}/man7)

set(completions ${PROJECT_SOURCE_DIR}/completions)
install(FILES ${completions}/pgcm.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME pgcm)
install(FILES ${completions}/_pgcm DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
install(FILES ${completions}/pgcm.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)

# The units name the binary by its path, which is known when it is installed.
file(GLOB units ${PROJECT_SOURCE_DIR}/packaging/systemd/*)
install(CODE "
    foreach(unit ${units})
        get_filename_component(name \${unit} NAME)
        file(READ \${unit} text)
        string(REPLACE \"/usr/bin/pgcm\" \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/pgcm\" text \"\${text}\")
        string(REPLACE \"/usr/libexec/\" \"\${CMAKE_INSTALL_PREFIX}/libexec/\" text \"\${text}\")
        file(WRITE \"${CMAKE_BINARY_DIR}/units/\${name}\" \"\${text}\")
        file(INSTALL \"${CMAKE_BINARY_DIR}/units/\${name}\" DESTINATION \"\${CMAKE_INSTALL_PREFIX}/lib/systemd/system\")
    endforeach()")

install(FILES packaging/sysusers.d/pgcm.conf DESTINATION lib/sysusers.d)
install(FILES packaging/tmpfiles.d/pgcm.conf DESTINATION lib/tmpfiles.d)
install(PROGRAMS packaging/allow-virtual-ip packaging/check-unit DESTINATION libexec/pgcm)

install(FILES README.md CHANGELOG.md LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR})
file(GLOB examples ${PROJECT_SOURCE_DIR}/examples/*.toml ${PROJECT_SOURCE_DIR}/examples/*.sql)
install(FILES ${examples} DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(FILES examples/all-clusters.conf examples/virtual-ip.conf DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(PROGRAMS examples/backup-program DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(PROGRAMS examples/shell/compose.sh DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples/shell)
install(FILES examples/shell/cron DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples/shell)
file(GLOB hooks ${PROJECT_SOURCE_DIR}/examples/hooks/*)
install(PROGRAMS ${hooks} DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples/hooks)
install(PROGRAMS examples/checks/primary-here DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples/checks)
install(FILES examples/checks/keepalived.conf DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples/checks)
file(GLOB prometheus ${PROJECT_SOURCE_DIR}/examples/prometheus/*)
install(FILES ${prometheus} DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples/prometheus)
install(FILES examples/haproxy/haproxy.cfg DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples/haproxy)

# The manual, and the remaining files that it links to.
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY examples/pictures examples/compose DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(FILES examples/compose.yaml DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
