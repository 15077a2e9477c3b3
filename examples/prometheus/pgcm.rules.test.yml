rule_files: [pgcm.rules.yml]
evaluation_interval: 10s
tests:
  - interval: 10s
    name: a failover that takes a while
    input_series:
      - {series: 'up{job="pgcm",instance="p1"}', values: '1x5 0x20'}
      - {series: 'up{job="pgcm",instance="p2"}', values: '1x25'}
      - {series: 'pgcm_fresh{scope="orders",name="p2",instance="p2"}', values: '1x25'}
      - {series: 'pgcm_primaries_in_view{scope="orders",name="p2"}', values: '1x5 0x4 1x16'}
      - {series: 'pgcm_failovers_total{scope="orders",name="p2"}', values: '0x9 1x16'}
      - {series: 'patroni_primary{scope="orders",name="p2"}', values: '0x9 1x16'}
    alert_rule_test:
      - {eval_time: 40s, alertname: PgcmNoPrimary, exp_alerts: []}
      - eval_time: 90s
        alertname: PgcmNoPrimary
        exp_alerts:
          - exp_labels: {severity: critical, scope: orders}
            exp_annotations: {summary: "orders has no primary: nothing can be written"}
      - {eval_time: 130s, alertname: PgcmNoPrimary, exp_alerts: []}
      - eval_time: 130s
        alertname: PgcmFailover
        exp_alerts:
          - exp_labels: {severity: warning, scope: orders}
            exp_annotations: {summary: "The primary of orders has changed"}
      - eval_time: 130s
        alertname: PgcmAgentSilent
        exp_alerts:
          - exp_labels: {severity: critical, job: pgcm, instance: p1}
            exp_annotations: {summary: "The agent at p1 is down or has stopped probing"}
      - {eval_time: 130s, alertname: PgcmManyPrimaries, exp_alerts: []}
  - interval: 10s
    name: two primaries, a lagging standby and a standing alert
    input_series:
      - {series: 'patroni_primary{scope="orders",name="p1"}', values: '1x60'}
      - {series: 'patroni_primary{scope="orders",name="p2"}', values: '0x5 1x55'}
      - {series: 'pgcm_primaries_in_view{scope="orders",name="p3"}', values: '1x60'}
      - {series: 'pgcm_lag_bytes{scope="orders",name="p1",node="p3"}', values: '536870912x60'}
      - {series: 'pgcm_alert{scope="orders",name="p1",code="slot_lost",severity="critical",node="p1"}', values: '1x60'}
      - {series: 'pgcm_slot_retained_bytes{scope="orders",name="p1",node="p1",slot="pgcm_p3"}', values: '21474836480x100'}
      - {series: 'pgcm_lease_left_seconds{scope="orders",name="p1"}', values: '9x3 1x57'}
    alert_rule_test:
      - {eval_time: 40s, alertname: PgcmManyPrimaries, exp_alerts: []}
      - eval_time: 70s
        alertname: PgcmManyPrimaries
        exp_alerts:
          - exp_labels: {severity: critical, scope: orders}
            exp_annotations: {summary: "orders has 2 primaries: writes may be lost"}
      - eval_time: 6m
        alertname: PgcmStandbyLags
        exp_alerts:
          - exp_labels: {severity: warning, scope: orders, node: p3}
            exp_annotations: {summary: "p3 of orders is 512MiB behind its primary"}
      - eval_time: 1m
        alertname: PgcmCriticalAlert
        exp_alerts:
          - exp_labels: {severity: critical, scope: orders, code: slot_lost, node: p1}
            exp_annotations: {summary: "orders: slot_lost p1"}
      - eval_time: 12m
        alertname: PgcmSlotRetainsWal
        exp_alerts:
          - exp_labels: {severity: warning, scope: orders, node: p1, slot: pgcm_p3}
            exp_annotations: {summary: "Slot pgcm_p3 on p1 keeps 20GiB of WAL"}
      - eval_time: 1m
        alertname: PgcmLeaseRunsOut
        exp_alerts:
          - exp_labels: {severity: warning, scope: orders, name: p1}
            exp_annotations: {summary: "p1 renews its lease late: 1 s are left"}
  - interval: 10s
    name: a monitoring host is locked out, and later all servers stop
    input_series:
      - {series: 'pgcm_login_failed{scope="orders",instance="m1"}', values: '0x2 1x11 0x10'}
      - {series: 'pgcm_primaries_in_view{scope="orders",instance="m1"}', values: '1x2 stale _x11 0x10'}
    alert_rule_test:
      - {eval_time: 2m, alertname: PgcmNoPrimary, exp_alerts: []}
      - eval_time: 2m
        alertname: PgcmLoginFailed
        exp_alerts:
          - exp_labels: {severity: warning, scope: orders, instance: m1}
            exp_annotations: {summary: "m1 may not log in to orders: its primary is unknown there"}
      - eval_time: 200s
        alertname: PgcmNoPrimary
        exp_alerts:
          - exp_labels: {severity: critical, scope: orders}
            exp_annotations: {summary: "orders has no primary: nothing can be written"}
