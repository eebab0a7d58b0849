# promtool test rules monitoring/iceberg-export.test.yml
rule_files: [iceberg-export.rules.yml]
evaluation_interval: 1m

tests:
  # One error a minute from minute 10 on.
  - name: Exports fail
    interval: 1m
    input_series:
      - series: 'offload_errors_total{table="kafka.orders", error_type="unavailable", instance="1"}'
        values: '0x10 1+1x20 21x30'
      - series: 'offload_errors_total{table="kafka.orders", error_type="denied", instance="1"}'
        values: '0x60'
      - series: 'offload_cycles_total{table="kafka.orders", status="success", instance="1"}'
        values: '0+6x10 60x20 60+6x30'
    alert_rule_test:
      - alertname: IcebergOffloadConsecutiveFailures
        eval_time: 12m
      - alertname: IcebergOffloadConsecutiveFailures
        eval_time: 16m
        exp_alerts:
          - exp_labels: { table: kafka.orders, severity: critical }
            exp_annotations:
              summary: An Iceberg export is failing
              description: >-
                6 attempts to export into kafka.orders failed in 15 minutes, and none succeeded in the last 5. `flotilla
                lake status` says why.
              runbook_url: docs/alerts/IcebergOffloadConsecutiveFailures.md
      - alertname: IcebergOffloadConsecutiveFailures
        eval_time: 33m

  - name: Neither two errors nor past errors fire, even without a recent success
    interval: 1m
    input_series:
      - series: 'offload_errors_total{table="kafka.two", error_type="unavailable", instance="1"}'
        values: '0x5 1 2x40'
      - series: 'offload_cycles_total{table="kafka.two", status="success", instance="1"}'
        values: '5x50'
      - series: 'offload_errors_total{table="kafka.slow", error_type="unavailable", instance="1"}'
        values: '0x5 1 2 3 4x40'
      - series: 'offload_cycles_total{table="kafka.slow", status="success", instance="1"}'
        values: '5x9 6x14 7x14'
    alert_rule_test:
      - { alertname: IcebergOffloadConsecutiveFailures, eval_time: 10m, exp_alerts: [] }
      - { alertname: IcebergOffloadConsecutiveFailures, eval_time: 18m, exp_alerts: [] }

  # Broker 1 restarts in minute 4 and is gone in minute 8; broker 2 has no success yet that could be absent or 0.
  - name: Errors accumulate when a broker restarts and when the export moves
    interval: 1m
    input_series:
      - series: 'offload_errors_total{table="kafka.orders", error_type="unavailable", instance="1"}'
        values: '7 8 8 8 0 1 1 1 stale'
      - series: 'offload_errors_total{table="kafka.orders", error_type="unavailable", instance="2"}'
        values: '_x8 0 1 1 1 1'
    alert_rule_test:
      - { alertname: IcebergOffloadConsecutiveFailures, eval_time: 7m, exp_alerts: [] }
      - alertname: IcebergOffloadConsecutiveFailures
        eval_time: 10m
        exp_alerts:
          - exp_labels: { table: kafka.orders, severity: critical }
            exp_annotations:
              summary: An Iceberg export is failing
              description: >-
                3 attempts to export into kafka.orders failed in 15 minutes, and none succeeded in the last 5. `flotilla
                lake status` says why.
              runbook_url: docs/alerts/IcebergOffloadConsecutiveFailures.md

  - name: A table is behind
    interval: 1m
    input_series:
      - series: 'offload_lag_minutes{table="kafka.orders", instance="1"}'
        values: '0+1x60'
      # Still believes that it leads.
      - series: 'offload_lag_minutes{table="kafka.moved", instance="1"}'
        values: '0+1x60'
      - series: 'offload_lag_minutes{table="kafka.moved", instance="2"}'
        values: '0x60'
    alert_rule_test:
      - { alertname: IcebergOffloadLagCritical, eval_time: 30m, exp_alerts: [] }
      - alertname: IcebergOffloadLagCritical
        eval_time: 33m
        exp_alerts:
          - exp_labels: { table: kafka.orders, severity: critical }
            exp_annotations:
              summary: An Iceberg table is more than 30 minutes behind its topic
              description: 'kafka.orders is missing the last 33 minutes of records.'
              runbook_url: docs/alerts/IcebergOffloadLagCritical.md

  # The times of these tests begin at 0, and so do the watermarks.
  - name: A watermark stalls
    interval: 1m
    input_series:
      - series: 'watermark_timestamp_seconds{table="kafka.orders", instance="1"}'
        values: '0+60x10 600x20 stale'
      - series: 'offload_lag_records{table="kafka.orders", instance="1"}'
        values: '0x10 5x20 stale'
      # Took over, but cannot read the table.
      - series: 'offload_lag_records{table="kafka.orders", instance="2"}'
        values: '_x31 900x80'
      - series: 'watermark_timestamp_seconds{table="kafka.idle", instance="1"}'
        values: '0x110'
      - series: 'offload_lag_records{table="kafka.idle", instance="1"}'
        values: '0x110'
    alert_rule_test:
      - { alertname: IcebergOffloadWatermarkStale, eval_time: 70m, exp_alerts: [] }
      - alertname: IcebergOffloadWatermarkStale
        eval_time: 73m
        exp_alerts:
          - exp_labels: { table: kafka.orders, severity: critical }
            exp_annotations:
              summary: The watermark of an Iceberg table is more than an hour old
              description: >-
                The topic has new records, but kafka.orders is complete only up to 1h 3m 0s ago. Jobs that wait for its
                watermark are delayed.
              runbook_url: docs/alerts/IcebergOffloadWatermarkStale.md

  - name: The clock of a broker that exports without a lag is two hours behind
    interval: 1m
    input_series:
      - series: 'watermark_timestamp_seconds{table="kafka.orders", instance="1"}'
        values: '0x10 -6600+60x10'
      - series: 'offload_lag_records{table="kafka.orders", instance="1"}'
        values: '0x20'
      - series: 'offload_rows_total{table="kafka.orders", instance="1"}'
        values: '0+10x20'
    alert_rule_test:
      - { alertname: IcebergOffloadWatermarkStale, eval_time: 10m, exp_alerts: [] }
      - alertname: IcebergOffloadWatermarkStale
        eval_time: 15m
        exp_alerts:
          - exp_labels: { table: kafka.orders, severity: critical }
            exp_annotations:
              summary: The watermark of an Iceberg table is more than an hour old
              description: >-
                The topic has new records, but kafka.orders is complete only up to 2h 1m 0s ago. Jobs that wait for its
                watermark are delayed.
              runbook_url: docs/alerts/IcebergOffloadWatermarkStale.md

  - name: Nobody exports
    interval: 1m
    input_series:
      - series: 'offload_enabled{table="kafka.orders", instance="1"}'
        values: '1x30'
      - series: 'offload_enabled{table="kafka.orders", instance="2"}'
        values: '1x30'
      - series: 'offload_lag_minutes{table="kafka.orders", instance="1"}'
        values: '0x10 stale _x14 0x5'
    alert_rule_test:
      - { alertname: IcebergOffloadNotRunning, eval_time: 15m, exp_alerts: [] }
      - alertname: IcebergOffloadNotRunning
        eval_time: 16m
        exp_alerts:
          - exp_labels: { table: kafka.orders, severity: critical }
            exp_annotations:
              summary: An Iceberg export is not running
              description: 'No broker that Prometheus can scrape is exporting to kafka.orders.'
              runbook_url: docs/alerts/IcebergOffloadNotRunning.md
      - { alertname: IcebergOffloadNotRunning, eval_time: 26m, exp_alerts: [] }

  - name: Verification finds something, and a day later nothing any more
    interval: 10m
    input_series:
      - series: 'offload_duplicates_total{table="kafka.orders", instance="1"}'
        values: '0x200'
      - series: 'offload_missing_total{table="kafka.orders", instance="1"}'
        values: '0x5 4x195'
    alert_rule_test:
      - { alertname: IcebergOffloadMismatch, eval_time: 50m, exp_alerts: [] }
      - alertname: IcebergOffloadMismatch
        eval_time: 12h
        exp_alerts:
          - exp_labels: { table: kafka.orders, severity: critical }
            exp_annotations:
              summary: An Iceberg table has missing or duplicated records
              description: >-
                Verification found missing or duplicated offsets in kafka.orders. `flotilla lake verify` lists them. The
                alert resolves a day after the last mismatch.
              runbook_url: docs/alerts/IcebergOffloadMismatch.md
      - { alertname: IcebergOffloadMismatch, eval_time: 26h, exp_alerts: [] }

  - name: Records were lost, also before the first scrape of a new exporter
    interval: 1m
    input_series:
      - series: 'offload_lost_records_total{table="kafka.orders", instance="1"}'
        values: '3x99 stale'
      - series: 'offload_lost_records_total{table="kafka.orders", instance="2"}'
        values: '_x100 250x100'
    alert_rule_test:
      - { alertname: IcebergOffloadRecordsLost, eval_time: 90m, exp_alerts: [] }
      - alertname: IcebergOffloadRecordsLost
        eval_time: 102m
        exp_alerts:
          - exp_labels: { table: kafka.orders, severity: critical }
            exp_annotations:
              summary: Records were deleted before their export to Iceberg
              description: >-
                Retention deleted 250 records before they reached kafka.orders. The alert resolves an hour after the
                last loss.
              runbook_url: docs/alerts/IcebergOffloadRecordsLost.md
      - { alertname: IcebergOffloadRecordsLost, eval_time: 165m, exp_alerts: [] }

  - name: Records were rejected, also before the first scrape of a new exporter
    interval: 1m
    input_series:
      - series: 'offload_rejects_total{table="kafka.orders", instance="1"}'
        values: '3x99 stale'
      - series: 'offload_rejects_total{table="kafka.orders", instance="2"}'
        values: '_x100 250x100'
    alert_rule_test:
      - { alertname: IcebergOffloadRejects, eval_time: 90m, exp_alerts: [] }
      - alertname: IcebergOffloadRejects
        eval_time: 102m
        exp_alerts:
          - exp_labels: { table: kafka.orders, severity: warning }
            exp_annotations:
              summary: The Iceberg export is rejecting records
              description: >-
                250 records went to the dead-letter table of kafka.orders.
                The alert resolves an hour after the last one.
              runbook_url: docs/alerts/IcebergOffloadRejects.md
      - { alertname: IcebergOffloadRejects, eval_time: 165m, exp_alerts: [] }

  - name: Broker 1 is near its limit, with all its tables together
    interval: 1m
    input_series:
      - series: 'offload_retained_bytes{table="kafka.orders", job="flotilla", instance="1"}'
        values: '0 700 1024'
      - series: 'offload_retained_bytes{table="kafka.clicks", job="flotilla", instance="1"}'
        values: '0 0 0'
      - series: 'offload_retained_bytes{table="kafka.views", job="flotilla", instance="1"}'
        values: '0 100 200'
      - series: 'offload_retained_limit_bytes{job="flotilla", instance="1"}'
        values: '1100x2'
      - series: 'offload_retained_bytes{table="kafka.orders", job="flotilla", instance="2"}'
        values: '0 100 100'
      - series: 'offload_retained_limit_bytes{job="flotilla", instance="2"}'
        values: '1100x2'
    promql_expr_test:
      - expr: ALERTS{alertname="IcebergOffloadRecordsAtRisk"}
        eval_time: 1m
      - expr: ALERTS{alertname="IcebergOffloadRecordsAtRisk"}
        eval_time: 2m
        exp_samples:
          - labels: ALERTS{alertname="IcebergOffloadRecordsAtRisk", alertstate="firing", severity="critical", table="kafka.orders"}
            value: 1
          - labels: ALERTS{alertname="IcebergOffloadRecordsAtRisk", alertstate="firing", severity="critical", table="kafka.views"}
            value: 1
