#pragma once
// The connection to systemd's journal that a service has as its standard error.

namespace pgcm {

// If so, a line that starts with "<3>" gets that syslog priority (systemd.exec(5), SyslogLevelPrefix).
bool stderr_is_journald();

}  // namespace pgcm
