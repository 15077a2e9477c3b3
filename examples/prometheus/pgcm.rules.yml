# Alert rules for pgcm's metrics. `promtool test rules pgcm.rules.test.yml` tests them.
groups:
  - name: pgcm
    rules:
      - alert: PgcmAgentSilent
        expr: up{job="pgcm"} == 0 or pgcm_fresh == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The agent at {{ $labels.instance }} is down or has stopped probing"
      - alert: PgcmNoPrimary
        expr: max by (scope) (pgcm_primaries_in_view) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.scope }} has no primary: nothing can be written"
      # Such a host publishes no pgcm_primaries_in_view, so it cannot report an outage.
      - alert: PgcmLoginFailed
        expr: max by (scope, instance) (pgcm_login_failed) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} may not log in to {{ $labels.scope }}: its primary is unknown there"
      - alert: PgcmManyPrimaries
        expr: max by (scope) (pgcm_primaries_in_view) > 1 or sum by (scope) (patroni_primary) > 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.scope }} has {{ $value }} primaries: writes may be lost"
      - alert: PgcmCriticalAlert
        expr: max by (scope, code, node) (pgcm_alert{severity="critical"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.scope }}: {{ $labels.code }} {{ $labels.node }}"
      - alert: PgcmWarning
        expr: max by (scope, code, node) (pgcm_alert{severity="warning"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.scope }}: {{ $labels.code }} {{ $labels.node }}"
      - alert: PgcmStandbyLags
        expr: max by (scope, node) (pgcm_lag_bytes) > 256 * 1024 * 1024
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} of {{ $labels.scope }} is {{ $value | humanize1024 }}B behind its primary"
      - alert: PgcmFailover
        expr: max by (scope) (increase(pgcm_failovers_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The primary of {{ $labels.scope }} has changed"
      - alert: PgcmSlotRetainsWal
        expr: max by (scope, node, slot) (pgcm_slot_retained_bytes) > 10 * 1024 * 1024 * 1024
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Slot {{ $labels.slot }} on {{ $labels.node }} keeps {{ $value | humanize1024 }}B of WAL"
      - alert: PgcmLeaseRunsOut
        expr: pgcm_lease_left_seconds < 2
        for: 5s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} renews its lease late: {{ $value }} s are left"
      - alert: PgcmTurnsSlow
        expr: histogram_quantile(0.99, sum by (le, scope, name) (rate(pgcm_turn_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The agent loop on {{ $labels.name }} is slow"
