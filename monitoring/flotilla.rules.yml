# Alerts for the cluster itself. Prometheus loads them with `rule_files`; each has a page in docs/alerts.
#
# A cluster is a job whose name begins with "flotilla". Where a rule reads flotilla_problems, `flotilla doctor` has a line with that code.
groups:
  - name: flotilla
    rules:
      # Brokers that wait for a quorum, and those that are down, do not say that there is none.
      # With service discovery a broker that is gone is no target, so a cluster counts for a day after its last one.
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
            More than half of the brokers that vote on the metadata of {{ $labels.job }} have to be there. Until then topics can not be
            created or changed, and nothing that fails is replaced.
          runbook_url: docs/alerts/FlotillaQuorumLost.md

      - alert: FlotillaNoLeader
        expr: max by (job) (flotilla_partitions_leaderless) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Partitions are without a leader
          description: >-
            Nothing is written to {{ $value }} partitions of {{ $labels.job }} or read from them. `flotilla doctor` names them, and the
            brokers that have to start.
          runbook_url: docs/alerts/FlotillaNoLeader.md

      - alert: FlotillaTooFewReplicas
        expr: max by (job) (flotilla_problems{code="too-few-replicas"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Partitions take no records
          description: >-
            Fewer replicas are in sync than min.insync.replicas asks for, so producers of {{ $labels.job }} get NOT_ENOUGH_REPLICAS.
            `flotilla doctor` names the partitions and the brokers that are missing.
          runbook_url: docs/alerts/FlotillaTooFewReplicas.md

      - alert: FlotillaBrokerDown
        expr: up{job=~"flotilla.*"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A broker is down
          description: '{{ $labels.instance }} does not answer Prometheus.'
          runbook_url: docs/alerts/FlotillaBrokerDown.md

      # For a broker that service discovery no longer lists, such as a pod that stays Pending.
      - alert: FlotillaBrokerAway
        expr: max by (job) (flotilla_problems{code="broker-away"}) > 0 unless on (job) (up == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The cluster misses a broker
          description: 'A broker of {{ $labels.job }} is away. `flotilla doctor` names it.'
          runbook_url: docs/alerts/FlotillaBrokerAway.md

      # A rolling restart is over sooner. Topics with a single replica do not count.
      - alert: FlotillaNextFailureStopsWrites
        expr: max by (job) (flotilla_problems{code="next-failure-stops-writes"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The next broker that fails stops producers
          description: >-
            Partitions of {{ $labels.job }} take no records if one more replica falls behind. Restart no broker now; `flotilla doctor` says
            what is missing.
          runbook_url: docs/alerts/FlotillaNextFailureStopsWrites.md

      - alert: FlotillaUnderReplicated
        expr: sum by (job) (flotilla_partitions_under_replicated) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: Partitions have lacked a replica for long
          description: '{{ $value }} partitions of {{ $labels.job }} have a replica that is away or does not keep up.'
          runbook_url: docs/alerts/FlotillaUnderReplicated.md

      # Far from full, a short steep rise is mostly work that ends.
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
            {{ $value | humanizePercentage }} of the disk of {{ $labels.instance }} are free. A broker whose disk is full leads nothing and
            gets no records; when a second one is, producers are refused.
          runbook_url: docs/alerts/FlotillaDiskFullSoon.md

      # Where a partition ended 10 minutes ago, the group is not yet. Leaders tell the end, each for as long as it leads.
      - alert: FlotillaGroupBehind
        expr: |
          count by (job, group, topic) (
            min by (job, topic, partition) (min_over_time(flotilla_partition_high_watermark[10m]))
              > on (job, topic, partition) group_right ()
            max by (job, group, topic, partition) (flotilla_consumer_group_offset)
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A consumer group is more than 10 minutes behind
          description: >-
            Group {{ $labels.group }} has not committed records of {{ $labels.topic }} that are older than 10 minutes, in {{ $value }}
            partitions.
          runbook_url: docs/alerts/FlotillaGroupBehind.md

      # While leaders move, clients get errors for a moment and try again.
      - alert: FlotillaProduceErrors
        expr: sum by (job, error) (rate(flotilla_responses_total{api="Produce", error!="NONE"}[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Producers are refused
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
            One of 100 flushes of {{ $labels.instance }} takes {{ $value | humanizeDuration }} or more. Acknowledgements wait for them.
          runbook_url: docs/alerts/FlotillaSlowFlushes.md

      - alert: FlotillaClocksDisagree
        expr: max by (job, instance) (flotilla_problems{code=~"clock-off|clocks-disagree"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clocks of the brokers disagree
          description: >-
            The clock of {{ $labels.instance }} is wrong, or no majority agrees on a time and nothing is deleted for its age. `flotilla
            doctor` says which.
          runbook_url: docs/alerts/FlotillaClocksDisagree.md

      # What was repaired at once counts, too: the disk that did it is still there.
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
          summary: A broker found damaged data
          description: >-
            {{ $labels.instance }} read other bytes than were written. They are repaired from other replicas; the log names the places. Ends
            an hour after the last damage.
          runbook_url: docs/alerts/FlotillaDamageFound.md

      - alert: FlotillaRestarts
        expr: changes(process_start_time_seconds{job=~"flotilla.*"}[15m]) >= 3
        labels:
          severity: warning
        annotations:
          summary: A broker starts again and again
          description: '{{ $labels.instance }} started {{ $value }} times in 15 minutes. The end of its log before each start says why.'
          runbook_url: docs/alerts/FlotillaRestarts.md

      - alert: FlotillaCertificateExpires
        expr: min by (job, instance, listener) (flotilla_certificate_expiry_seconds) < 14 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The certificate of a broker expires
          description: >-
            That of listener {{ $labels.listener }} of {{ $labels.instance }} is valid for {{ $value | humanizeDuration }}. Clients refuse to
            connect then.
          runbook_url: docs/alerts/FlotillaCertificateExpires.md

      - alert: FlotillaBackupOld
        expr: max by (job) (flotilla_recovery_point_age_seconds) > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The backup of the cluster does not go on
          description: >-
            The loss of all brokers of {{ $labels.job }} would cost the records of the last {{ $value | humanizeDuration }}. `flotilla backup
            status` says why.
          runbook_url: docs/alerts/FlotillaBackupOld.md

      - alert: FlotillaVersionsMixed
        expr: count by (job) (count by (job, version) (flotilla_build_info)) > 1
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: Brokers have run different versions for a day
          description: '{{ $labels.job }} has brokers of {{ $value }} versions: an upgrade was begun and not finished.'
          runbook_url: docs/alerts/FlotillaVersionsMixed.md
