# The packages, of what is built: cpack --config build/release/CPackConfig.cmake -G DEB, or -G RPM
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON) # the tests are no part of it
if(WIN32)
    include(cmake/windows_package.cmake)
    return()
endif()
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME pgcm)
set(CPACK_PACKAGE_CONTACT "The pgcm authors <maintainers@pgcm.example>" CACHE STRING "who maintains the package")
set(CPACK_PACKAGE_DIRECTORY ${CMAKE_BINARY_DIR})
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_PRIORITY optional)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
if(CMAKE_CROSSCOMPILING) # dpkg knows the libraries of this host only
    set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS OFF)
    set(libraries "libc6 (>= 2.34), libpq5, libssl3, ")
endif()
set(CPACK_DEBIAN_PACKAGE_DEPENDS
    "${libraries}init-system-helpers (>= 1.54), systemd | systemd-standalone-sysusers, systemd | systemd-standalone-tmpfiles")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "postgresql, pgbackrest")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION "pgcm runs beside each PostgreSQL server of a cluster and keeps the cluster
supplied with exactly one primary: it promotes the best standby when the
primary is lost, brings a former primary back as a standby, and keeps
synchronous_standby_names fitting. Who leads holds PostgreSQL's own advisory
locks on most of the nodes and witnesses; no other store is needed.

Each step is a command of its own, for scripts and for people.")
set(debian ${PROJECT_SOURCE_DIR}/packaging/debian)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${debian}/postinst ${debian}/prerm ${debian}/postrm ${debian}/conffiles)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_RPM_FILE_NAME RPM-DEFAULT)
set(CPACK_RPM_PACKAGE_LICENSE PostgreSQL)
set(CPACK_RPM_PACKAGE_GROUP Applications/Databases)
set(CPACK_RPM_PACKAGE_SUMMARY ${PROJECT_DESCRIPTION})
set(CPACK_RPM_PACKAGE_DESCRIPTION ${CPACK_DEBIAN_PACKAGE_DESCRIPTION})
set(CPACK_RPM_PACKAGE_REQUIRES systemd)
set(CPACK_RPM_CHANGELOG_FILE ${CMAKE_BINARY_DIR}/changelog.rpm)
string(TIMESTAMP date "%a %b %d %Y" UTC)
file(WRITE ${CPACK_RPM_CHANGELOG_FILE}
    "* ${date} ${CPACK_PACKAGE_CONTACT} - ${PROJECT_VERSION}-1\n- What is new stands in CHANGELOG.md.\n")
set(rpm ${PROJECT_SOURCE_DIR}/packaging/rpm)
set(CPACK_RPM_PRE_INSTALL_SCRIPT_FILE ${rpm}/pre)
set(CPACK_RPM_POST_INSTALL_SCRIPT_FILE ${rpm}/post)
set(CPACK_RPM_PRE_UNINSTALL_SCRIPT_FILE ${rpm}/preun)
set(CPACK_RPM_POST_UNINSTALL_SCRIPT_FILE ${rpm}/postun)
set(CPACK_RPM_POST_TRANS_SCRIPT_FILE ${rpm}/posttrans)
set(CPACK_RPM_USER_FILELIST "%config(noreplace) %attr(640,root,postgres) /etc/pgcm/pgcm.toml"
    "%doc /usr/share/doc/pgcm" "%license /usr/share/licenses/pgcm/LICENSE")
# These directories are the system's.
set(CPACK_RPM_EXCLUDE_FROM_AUTO_FILELIST_ADDITION /etc /usr/lib/systemd /usr/lib/systemd/system /usr/lib/sysusers.d
    /usr/lib/tmpfiles.d /usr/share/bash-completion /usr/share/bash-completion/completions /usr/share/zsh
    /usr/share/zsh/site-functions /usr/share/fish /usr/share/fish/vendor_completions.d /usr/share/licenses
    /usr/share/man /usr/share/man/man1 /usr/share/man/man5 /usr/share/man/man7 /usr/libexec)
set(CPACK_RPM_SPEC_MORE_DEFINE "%define _build_id_links none\nPackager: ${CPACK_PACKAGE_CONTACT}")

# What each wants elsewhere, or otherwise, than cmake --install puts it.
set(CPACK_PRE_BUILD_SCRIPTS ${PROJECT_SOURCE_DIR}/cmake/debian.cmake ${PROJECT_SOURCE_DIR}/cmake/rpm.cmake)
set(CPACK_PROJECT_SOURCE ${PROJECT_SOURCE_DIR})
include(CPack)
