#pragma once
// The kinds of stored operations. Their names are part of the records.

namespace pgcm {

enum class OperationKind {
    switchover,
    rolling_restart,
    maintenance,
    upgrade,
    rollback,
    finish_upgrade,
    restore,
    undo_restore,
    site_switch,
};

constexpr bool is_of_upgrade(OperationKind kind) {
    return kind == OperationKind::upgrade || kind == OperationKind::rollback || kind == OperationKind::finish_upgrade;
}

constexpr bool is_of_restore(OperationKind kind) {
    return kind == OperationKind::restore || kind == OperationKind::undo_restore;
}

}  // namespace pgcm
