# Alerts for the Iceberg export. Load them with `rule_files`. Each has a runbook in docs/alerts.
#
# A table's series come from its exporter, so they move with leadership and counters restart at 0. Counters are
# therefore summed after `increase`. If two brokers both report a table, the lower lag and the later watermark win.
groups:
  - name: iceberg-export
    rules:
      # Also require a recent error, because with a long commit interval the last success may be over 5 minutes old.
      - alert: IcebergOffloadConsecutiveFailures
        expr: |
          sum by (table) (increase(offload_errors_total[15m])) >= 3
            and on (table) sum by (table) (increase(offload_errors_total[5m])) > 0
            unless on (table) sum by (table) (increase(offload_cycles_total{status="success"}[5m])) > 0
        labels:
          severity: critical
        annotations:
          summary: An Iceberg export is failing
          description: >-
            {{ $value | printf "%.0f" }} attempts to export into {{ $labels.table }} failed in 15 minutes, and none
            succeeded in the last 5. `flotilla lake status` says why.
          runbook_url: docs/alerts/IcebergOffloadConsecutiveFailures.md

      - alert: IcebergOffloadLagCritical
        expr: min by (table) (offload_lag_minutes) > 30
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: An Iceberg table is more than 30 minutes behind its topic
          description: '{{ $labels.table }} is missing the last {{ $value | printf "%.0f" }} minutes of records.'
          runbook_url: docs/alerts/IcebergOffloadLagCritical.md

      # A broker that cannot read the table reports no watermark, so fall back to the last one seen. Exported rows count
      # as activity too, because a slow clock makes the watermark stale without any lag.
      - alert: IcebergOffloadWatermarkStale
        expr: |
          time() - (
            max by (table) (watermark_timestamp_seconds)
              or max by (table) (last_over_time(watermark_timestamp_seconds[1d]))
          ) > 3600
            and on (table) (
              min by (table) (max_over_time(offload_lag_records[5m])) > 0
                or sum by (table) (increase(offload_rows_total[5m])) > 0
            )
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The watermark of an Iceberg table is more than an hour old
          description: >-
            The topic has new records, but {{ $labels.table }} is complete only up to {{ $value | humanizeDuration }}
            ago. Jobs that wait for its watermark are delayed.
          runbook_url: docs/alerts/IcebergOffloadWatermarkStale.md

      - alert: IcebergOffloadNotRunning
        expr: max by (table) (offload_enabled) unless on (table) offload_lag_minutes
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: An Iceberg export is not running
          description: 'No broker that Prometheus can scrape is exporting to {{ $labels.table }}.'
          runbook_url: docs/alerts/IcebergOffloadNotRunning.md

      - alert: IcebergOffloadMismatch
        expr: |
          sum by (table) (increase(offload_duplicates_total[1d]))
            + sum by (table) (increase(offload_missing_total[1d])) > 0
        labels:
          severity: critical
        annotations:
          summary: An Iceberg table has missing or duplicated records
          description: >-
            Verification found missing or duplicated offsets in {{ $labels.table }}. `flotilla lake verify` lists them.
            The alert resolves a day after the last mismatch.
          runbook_url: docs/alerts/IcebergOffloadMismatch.md

      # A new exporter can detect losses before its first scrape, so a new series counts from 0.
      - alert: IcebergOffloadRecordsLost
        expr: |
          sum by (table) (
            (offload_lost_records_total unless offload_lost_records_total offset 1h)
              or increase(offload_lost_records_total[1h])
          ) > 0
        labels:
          severity: critical
        annotations:
          summary: Records were deleted before their export to Iceberg
          description: >-
            Retention deleted {{ $value | printf "%.0f" }} records before they reached {{ $labels.table }}. The alert
            resolves an hour after the last loss.
          runbook_url: docs/alerts/IcebergOffloadRecordsLost.md

      - alert: IcebergOffloadRejects
        expr: |
          sum by (table) (
            (offload_rejects_total unless offload_rejects_total offset 1h)
              or increase(offload_rejects_total[1h])
          ) > 0
        labels:
          severity: warning
        annotations:
          summary: The Iceberg export is rejecting records
          description: >-
            {{ $value | printf "%.0f" }} records went to the dead-letter table of {{ $labels.table }}.
            The alert resolves an hour after the last one.
          runbook_url: docs/alerts/IcebergOffloadRejects.md

      # The limit is per broker, across all tables.
      - alert: IcebergOffloadRecordsAtRisk
        expr: |
          sum by (table) (
            offload_retained_bytes > 0
              and on (job, instance) (
                sum by (job, instance) (offload_retained_bytes) > 0.8 * sum by (job, instance) (offload_retained_limit_bytes)
              )
          )
        labels:
          severity: critical
        annotations:
          summary: Records may soon be deleted before their export to Iceberg
          description: >-
            {{ $value | humanize1024 }}B of expired records are waiting for export to {{ $labels.table }}, and a broker
            that retains them is near its limit.
          runbook_url: docs/alerts/IcebergOffloadRecordsAtRisk.md
