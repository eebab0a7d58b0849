# Alerts for the cluster itself. Prometheus loads them with `rule_files`; each has a page in docs/alerts.
#
# A cluster is a job whose name starts with "flotilla". The codes of flotilla_problems are those of `flotilla doctor`.
groups:
  - name: flotilla
    rules:
      # Brokers that are down or waiting for a quorum cannot report its loss. Service discovery also drops dead targets,
      # so a cluster is remembered for a day after its last one.
      - alert: FlotillaQuorumLost
        expr: >-
          (count by (job) (last_over_time(up{job=~"flotilla.*"}[1d])) unless on (job) (flotilla_cluster_is_controller == 1))
          or on () (absent(up{job=~"flotilla.*"}))
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The cluster has no controller
          description: >-
            A majority of the metadata voters of {{ $labels.job }} must be online. Until then, topics cannot be created
            or changed, and failed replicas are not replaced.
          runbook_url: docs/alerts/FlotillaQuorumLost.md

      - alert: FlotillaNoLeader
        expr: max by (job) (flotilla_partitions_leaderless) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Partitions have no leader
          description: >-
            {{ $value }} partitions of {{ $labels.job }} cannot be written or read. `flotilla doctor` lists them and the
            brokers to start.
          runbook_url: docs/alerts/FlotillaNoLeader.md

      - alert: FlotillaTooFewReplicas
        expr: max by (job) (flotilla_problems{code="too-few-replicas"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Partitions are rejecting writes
          description: >-
            The ISR is smaller than min.insync.replicas, so producers of {{ $labels.job }} get NOT_ENOUGH_REPLICAS.
            `flotilla doctor` lists the partitions and the missing brokers.
          runbook_url: docs/alerts/FlotillaTooFewReplicas.md

      - alert: FlotillaBrokerDown
        expr: up{job=~"flotilla.*"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A broker is down
          description: 'Prometheus cannot scrape {{ $labels.instance }}.'
          runbook_url: docs/alerts/FlotillaBrokerDown.md

      # For a broker that service discovery no longer lists, such as a pod that stays Pending.
      - alert: FlotillaBrokerAway
        expr: max by (job) (flotilla_problems{code="broker-away"}) > 0 unless on (job) (up == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A registered broker is offline
          description: 'A broker of {{ $labels.job }} is offline. `flotilla doctor` names it.'
          runbook_url: docs/alerts/FlotillaBrokerAway.md

      # 10 minutes outlasts a rolling restart. Single-replica topics are excluded.
      - alert: FlotillaNextFailureStopsWrites
        expr: max by (job) (flotilla_problems{code="next-failure-stops-writes"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: One more broker failure will stop writes
          description: >-
            Partitions of {{ $labels.job }} will reject writes if one more replica falls behind. Do not restart a broker
            now. `flotilla doctor` lists the missing replicas.
          runbook_url: docs/alerts/FlotillaNextFailureStopsWrites.md

      - alert: FlotillaUnderReplicated
        expr: sum by (job) (flotilla_partitions_under_replicated) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: Partitions are under-replicated
          description: '{{ $value }} partitions of {{ $labels.job }} have an offline or lagging replica.'
          runbook_url: docs/alerts/FlotillaUnderReplicated.md

      # Ignore the trend on a mostly empty disk, where a steep rise is usually temporary.
      - alert: FlotillaDiskFullSoon
        expr: |
          flotilla_disk_free_bytes / flotilla_disk_total_bytes
            and on (job, instance) (
              flotilla_problems{code=~"disk-nearly-full|disk-full"} > 0
                or (
                  predict_linear(flotilla_disk_free_bytes[1h], 6 * 3600) < 0
                    and flotilla_disk_free_bytes / flotilla_disk_total_bytes < 0.3
                )
            )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of a broker is full, or will be soon
          description: >-
            The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free. A broker with a full disk
            stops leading and receiving records. If a second disk fills up, writes are rejected.
          runbook_url: docs/alerts/FlotillaDiskFullSoon.md

      # The WAL is preallocated, so the share of free space says nothing about its volume.
      - alert: FlotillaWalDiskFull
        expr: max by (job, instance) (flotilla_problems{code="wal-disk-full"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The WAL volume of a broker is full
          description: >-
            The volume of wal.dir on {{ $labels.instance }} has less free space than the WAL may need. The broker stops
            leading and receiving records. If a second disk fills up, writes are rejected.
          runbook_url: docs/alerts/FlotillaWalDiskFull.md

      # Compares committed offsets with the high watermark of 10 minutes ago, which only the leader at the time exports.
      # The group in which `flotilla groups resend` keeps its progress has no consumers, and is behind by design.
      - alert: FlotillaGroupBehind
        expr: |
          count by (job, group, topic) (
            min by (job, topic, partition) (min_over_time(flotilla_partition_high_watermark[10m]))
              > on (job, topic, partition) group_right ()
            max by (job, group, topic, partition) (flotilla_consumer_group_offset{group!~".+[.]resent-dead-letters"})
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A consumer group is more than 10 minutes behind
          description: >-
            Group {{ $labels.group }} has not committed records of {{ $labels.topic }} that are older than 10 minutes,
            in {{ $value }} partitions.
          runbook_url: docs/alerts/FlotillaGroupBehind.md

      - alert: FlotillaGroupStuck
        expr: max by (job, group) (flotilla_consumer_group_stuck_partitions) > 0
        for: 15s
        labels:
          severity: warning
        annotations:
          summary: A consumer group stands still
          description: >-
            Group {{ $labels.group }} has members, but does not commit the records that wait in {{ $value }} partitions.
            `flotilla doctor` names them.
          runbook_url: docs/alerts/FlotillaGroupStuck.md

      - alert: FlotillaJobsFailing
        expr: max by (job, group) (flotilla_share_group_failing) == 1
        for: 15s
        labels:
          severity: warning
        annotations:
          summary: A share group fails every attempt
          description: >-
            Jobs of {{ $labels.group }} have been failing for over a minute. `flotilla groups describe` shows the reasons.
          runbook_url: docs/alerts/FlotillaJobsFailing.md

      - alert: FlotillaJobsDying
        expr: max by (job, group) (flotilla_share_group_dying) == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A share group gives up on many jobs
          description: >-
            Many jobs of {{ $labels.group }} are rejected or run out of attempts. `flotilla groups describe` shows the
            reasons.
          runbook_url: docs/alerts/FlotillaJobsDying.md

      - alert: FlotillaJobsHung
        expr: >-
          max by (job, group) (flotilla_share_group_oldest_running_seconds) > 600
          and max by (job, group) (flotilla_share_group_oldest_waiting_seconds) > 60
          unless max by (job, group) (flotilla_share_group_paused) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A job may be hung while others wait
          description: >-
            A job of {{ $labels.group }} has been running for more than 10 minutes. `flotilla doctor` names it.
          runbook_url: docs/alerts/FlotillaJobsHung.md

      - alert: FlotillaJobsOld
        expr: >-
          max by (job, group) (flotilla_share_group_oldest_waiting_seconds) > 3600
          unless max by (job, group) (flotilla_share_group_paused + flotilla_share_group_limited) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Jobs have waited for more than an hour
          description: >-
            The workers of {{ $labels.group }} are stopped, paused or too slow.
          runbook_url: docs/alerts/FlotillaJobsOld.md

      - alert: FlotillaJobsHeldBack
        expr: >-
          max by (job, group) (flotilla_share_group_oldest_waiting_seconds) > 3600
          and max by (job, group) (flotilla_share_group_paused + flotilla_share_group_limited) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A pause or a limit has held jobs back for more than an hour
          description: >-
            Group {{ $labels.group }} is paused or at one of its limits, so more workers would not help.
          runbook_url: docs/alerts/FlotillaJobsHeldBack.md

      # The count moves with the leader, so increase() would miss a loss before the new leader's first sample.
      - alert: FlotillaJobsDeleted
        expr: >-
          sum by (job, group) (
            max by (job, group, topic, partition) (flotilla_share_group_outcomes_total{outcome="deleted"})
            - min by (job, group, topic, partition) (min_over_time(flotilla_share_group_outcomes_total{outcome="deleted"}[1h]))
          ) > 0
        labels:
          severity: warning
        annotations:
          summary: Unfinished jobs were deleted
          description: >-
            Jobs of {{ $labels.group }} were deleted in the last hour, and have no dead letters.
          runbook_url: docs/alerts/FlotillaJobsDeleted.md

      # Brief errors during leader changes are normal, and clients retry.
      - alert: FlotillaProduceErrors
        expr: sum by (job, error) (rate(flotilla_responses_total{api="Produce", error!~"NONE|DUPLICATE_RESOURCE"}[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Produce requests are failing
          description: 'Producers of {{ $labels.job }} have been getting {{ $labels.error }} for minutes.'
          runbook_url: docs/alerts/FlotillaProduceErrors.md

      - alert: FlotillaSlowFlushes
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (rate(flotilla_wal_flush_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of a broker is slow
          description: >-
            The p99 flush latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}, which delays
            acknowledgements.
          runbook_url: docs/alerts/FlotillaSlowFlushes.md

      - alert: FlotillaClocksDisagree
        expr: max by (job, instance) (flotilla_problems{code=~"clock-off|clocks-disagree"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clocks of the brokers disagree
          description: >-
            Either the clock of {{ $labels.instance }} is wrong, or no majority agrees on the time and time-based
            retention is paused. `flotilla doctor` says which.
          runbook_url: docs/alerts/FlotillaClocksDisagree.md

      # Repaired corruption counts too, because the faulty disk is still in use.
      - alert: FlotillaDamageFound
        expr: |
          max by (job, instance) (flotilla_problems{code=~"damaged-files|barred-replicas"}) > 0
            or sum by (job, instance) (
              increase(flotilla_scrub_damage_found_total[1h])
                + increase(flotilla_scrub_mismatches_total[1h])
                + increase(flotilla_raft_checksum_failures_total[1h])
            ) > 0
        labels:
          severity: warning
        annotations:
          summary: A broker found corrupt data
          description: >-
            {{ $labels.instance }} found corrupt data, which is repaired from other replicas. Its log has the locations.
            The alert resolves an hour after the last detection.
          runbook_url: docs/alerts/FlotillaDamageFound.md

      - alert: FlotillaScrubOverdue
        expr: max by (job, instance) (flotilla_scrub_age_seconds) > 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: A broker has not checked all its files for two weeks
          description: >-
            Corruption on {{ $labels.instance }} can go unnoticed. Raise `scrub.bytes.per.second`.
          runbook_url: docs/alerts/FlotillaScrubOverdue.md

      - alert: FlotillaRestarts
        expr: changes(process_start_time_seconds{job=~"flotilla.*"}[15m]) >= 3
        labels:
          severity: warning
        annotations:
          summary: A broker keeps restarting
          description: >-
            {{ $labels.instance }} started {{ $value }} times in 15 minutes. Check its last log lines before each start.
          runbook_url: docs/alerts/FlotillaRestarts.md

      - alert: FlotillaLimitNear
        expr: max by (job, limit) (flotilla_limit_warning) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Clients are using up a limit
          description: >-
            The limit on {{ $labels.limit }} in {{ $labels.job }} is nearly used up, or was reached lately.
            `flotilla doctor` names the heaviest user.
          runbook_url: docs/alerts/FlotillaLimitNear.md

      - alert: FlotillaCertificateExpires
        expr: min by (job, instance, listener) (flotilla_certificate_expiry_seconds) < 14 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A broker certificate is about to expire
          description: >-
            The certificate of listener {{ $labels.listener }} on {{ $labels.instance }} expires in
            {{ $value | humanizeDuration }}. Clients will then refuse to connect.
          runbook_url: docs/alerts/FlotillaCertificateExpires.md

      - alert: FlotillaBackupOld
        expr: max by (job) (flotilla_recovery_point_age_seconds) > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The backup is out of date
          description: >-
            Losing all brokers of {{ $labels.job }} would lose the last {{ $value | humanizeDuration }} of records. Run
            `flotilla backup status` for the cause.
          runbook_url: docs/alerts/FlotillaBackupOld.md

      - alert: FlotillaMirrorBehind
        expr: max by (job) (flotilla_mirror_lag_seconds and flotilla_mirror_lag_records and flotilla_mirror_stopped == 0) > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A mirror lags behind its source
          description: >-
            A mirrored topic of {{ $labels.job }} is {{ $value | humanizeDuration }} behind. Run
            `flotilla mirror status` to see each topic.
          runbook_url: docs/alerts/FlotillaMirrorBehind.md

      # An unknown lag has no flotilla_mirror_lag_records. A silent mirror leaves only the seconds, and a silent source
      # only flotilla_mirror_stopped.
      - alert: FlotillaMirrorSilent
        expr: count by (job) ((flotilla_mirror_lag_seconds or flotilla_mirror_stopped == 0) unless flotilla_mirror_lag_records)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A mirror or its source is silent
          description: >-
            The lag of {{ $value }} of the mirrored topics of {{ $labels.job }} is unknown. Check that
            `flotilla mirror run` is running and reaches the source.
          runbook_url: docs/alerts/FlotillaMirrorSilent.md

      - alert: FlotillaMirrorStopped
        expr: max by (job, topic) (flotilla_mirror_stopped) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A mirror does not copy a topic
          description: >-
            Topic {{ $labels.topic }} of {{ $labels.job }} does not get all that its source has. Run
            `flotilla mirror status` for the cause.
          runbook_url: docs/alerts/FlotillaMirrorStopped.md

      - alert: FlotillaMirrorLateRecords
        expr: max by (job, topic) (flotilla_mirror_late_records) > 0
        labels:
          severity: warning
        annotations:
          summary: Records have reached the source of a promoted topic
          description: >-
            Topic {{ $labels.topic }} of {{ $labels.job }} lacks up to {{ $value }} of its source's records. Move their
            producer, and run `flotilla mirror copy-late {{ $labels.topic }}`.
          runbook_url: docs/alerts/FlotillaMirrorLateRecords.md

      - alert: FlotillaVersionsMixed
        expr: count by (job) (count by (job, version) (flotilla_build_info)) > 1
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: Brokers have run different versions for a day
          description: 'The brokers of {{ $labels.job }} run {{ $value }} different versions. Finish the upgrade.'
          runbook_url: docs/alerts/FlotillaVersionsMixed.md
