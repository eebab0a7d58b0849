# promtool test rules monitoring/flotilla.test.yml
rule_files: [flotilla.rules.yml]
evaluation_interval: 1m

tests:
  # Broker 2 restarts alone in minute 10, and exports only process metrics until it rejoins.
  - name: The quorum is lost, and then all brokers go down
    interval: 1m
    input_series:
      - { series: 'up{job="flotilla", instance="1"}', values: '1x5 0x30' }
      - { series: 'up{job="flotilla", instance="2"}', values: '1x20 0x15' }
      - { series: 'flotilla_cluster_is_controller{job="flotilla", instance="1"}', values: '1x5 stale' }
      - { series: 'flotilla_cluster_is_controller{job="flotilla", instance="2"}', values: '0x9 stale' }
      - { series: 'up{job="flotilla-test", instance="3"}', values: '1x40' }
      - { series: 'flotilla_cluster_is_controller{job="flotilla-test", instance="3"}', values: '1x40' }
      - { series: 'up{job="another", instance="4"}', values: '0x40' }
    alert_rule_test:
      - { alertname: FlotillaQuorumLost, eval_time: 5m, exp_alerts: [] }
      - alertname: FlotillaQuorumLost
        eval_time: 8m
        exp_alerts: &quorumLost
          - exp_labels: { job: flotilla, severity: critical }
            exp_annotations:
              summary: The cluster has no controller
              description: >-
                A majority of the metadata voters of flotilla must be online. Until then, topics cannot be created or
                changed, and failed replicas are not replaced.
              runbook_url: docs/alerts/FlotillaQuorumLost.md
      - { alertname: FlotillaQuorumLost, eval_time: 15m, exp_alerts: *quorumLost }
      - { alertname: FlotillaQuorumLost, eval_time: 30m, exp_alerts: *quorumLost }
      - { alertname: FlotillaBrokerDown, eval_time: 7m, exp_alerts: [] }
      - alertname: FlotillaBrokerDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 1, severity: warning }
            exp_annotations:
              summary: A broker is down
              description: 'Prometheus cannot scrape 1.'
              runbook_url: docs/alerts/FlotillaBrokerDown.md

  - name: Service discovery drops one broker, and then all
    interval: 1m
    input_series:
      - { series: 'up{job="flotilla", instance="1"}', values: '1x20 stale' }
      - { series: 'up{job="flotilla", instance="2"}', values: '1x3 stale' }
      - { series: 'flotilla_cluster_is_controller{job="flotilla", instance="1"}', values: '1x20 stale' }
      - { series: 'flotilla_problems{job="flotilla", instance="1", code="broker-away"}', values: '_x4 1x16 stale' }
      # FlotillaBrokerDown fires for this one.
      - { series: 'up{job="flotilla-test", instance="3"}', values: '0x30' }
      - { series: 'flotilla_cluster_is_controller{job="flotilla-test", instance="4"}', values: '1x30' }
      - { series: 'flotilla_problems{job="flotilla-test", instance="4", code="broker-away"}', values: '1x30' }
    alert_rule_test:
      - { alertname: FlotillaBrokerAway, eval_time: 7m, exp_alerts: [] }
      - alertname: FlotillaBrokerAway
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: warning }
            exp_annotations:
              summary: A registered broker is offline
              description: 'A broker of flotilla is offline. `flotilla doctor` names it.'
              runbook_url: docs/alerts/FlotillaBrokerAway.md
      - { alertname: FlotillaQuorumLost, eval_time: 20m, exp_alerts: [] }
      - { alertname: FlotillaQuorumLost, eval_time: 25m, exp_alerts: *quorumLost }

  - name: Prometheus has never found a broker
    interval: 1m
    input_series: []
    alert_rule_test:
      - alertname: FlotillaQuorumLost
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: The cluster has no controller
              description: >-
                A majority of the metadata voters of  must be online. Until then, topics cannot be created or changed,
                and failed replicas are not replaced.
              runbook_url: docs/alerts/FlotillaQuorumLost.md

  - name: Partitions have no leader, or too few replicas
    interval: 1m
    input_series:
      # A brief election must not fire.
      - { series: 'flotilla_partitions_leaderless{job="flotilla", instance="1"}', values: '0 7 0 0 0 7x10 0' }
      - { series: 'flotilla_partitions_leaderless{job="flotilla", instance="2"}', values: '0 5 0 0 0 5x10 0' }
      - series: 'flotilla_problems{job="flotilla", instance="1", code="too-few-replicas", severity="critical"}'
        values: '_x5 1x10 stale'
      - series: 'flotilla_problems{job="flotilla", instance="1", code="next-failure-stops-writes", severity="warning"}'
        values: '1x5 stale 1x15 stale'
      - { series: 'flotilla_partitions_under_replicated{job="flotilla", instance="1"}', values: '2x10 0 2x40 0' }
      - { series: 'flotilla_partitions_under_replicated{job="flotilla", instance="2"}', values: '3x10 0 3x40 0' }
    alert_rule_test:
      - { alertname: FlotillaNoLeader, eval_time: 2m, exp_alerts: [] }
      - alertname: FlotillaNoLeader
        eval_time: 7m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: critical }
            exp_annotations:
              summary: Partitions have no leader
              description: >-
                7 partitions of flotilla cannot be written or read. `flotilla doctor` lists them and the brokers to
                start.
              runbook_url: docs/alerts/FlotillaNoLeader.md
      - { alertname: FlotillaNoLeader, eval_time: 17m, exp_alerts: [] }
      - alertname: FlotillaTooFewReplicas
        eval_time: 8m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: critical }
            exp_annotations:
              summary: Partitions are rejecting writes
              description: >-
                The ISR is smaller than min.insync.replicas, so producers of flotilla get NOT_ENOUGH_REPLICAS. `flotilla
                doctor` lists the partitions and the missing brokers.
              runbook_url: docs/alerts/FlotillaTooFewReplicas.md
      - { alertname: FlotillaTooFewReplicas, eval_time: 18m, exp_alerts: [] }
      - { alertname: FlotillaNextFailureStopsWrites, eval_time: 14m, exp_alerts: [] }
      - alertname: FlotillaNextFailureStopsWrites
        eval_time: 18m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: warning }
            exp_annotations:
              summary: One more broker failure will stop writes
              description: >-
                Partitions of flotilla will reject writes if one more replica falls behind. Do not restart a broker now.
                `flotilla doctor` lists the missing replicas.
              runbook_url: docs/alerts/FlotillaNextFailureStopsWrites.md
      - { alertname: FlotillaNextFailureStopsWrites, eval_time: 24m, exp_alerts: [] }
      - { alertname: FlotillaUnderReplicated, eval_time: 40m, exp_alerts: [] }
      - alertname: FlotillaUnderReplicated
        eval_time: 43m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: warning }
            exp_annotations:
              summary: Partitions are under-replicated
              description: '5 partitions of flotilla have an offline or lagging replica.'
              runbook_url: docs/alerts/FlotillaUnderReplicated.md

  # Disks have 1000 bytes. Retention keeps the second one steady, and the third is far from full.
  - name: Disks fill up
    interval: 1m
    input_series:
      - { series: 'flotilla_disk_total_bytes{job="flotilla", instance="1"}', values: '1000x200' }
      - { series: 'flotilla_disk_free_bytes{job="flotilla", instance="1"}', values: '400-2x150 100x50' }
      - { series: 'flotilla_disk_total_bytes{job="flotilla", instance="2"}', values: '1000x200' }
      - { series: 'flotilla_disk_free_bytes{job="flotilla", instance="2"}', values: '250 240 230 250 240 230 250 240 230 250x190' }
      - { series: 'flotilla_disk_total_bytes{job="flotilla", instance="3"}', values: '1000x200' }
      - { series: 'flotilla_disk_free_bytes{job="flotilla", instance="3"}', values: '900-2x200' }
      - { series: 'flotilla_disk_total_bytes{job="flotilla", instance="4"}', values: '1000x200' }
      - { series: 'flotilla_disk_free_bytes{job="flotilla", instance="4"}', values: '50x200' }
      - series: 'flotilla_problems{job="flotilla", instance="4", code="disk-nearly-full", severity="warning"}'
        values: '1x10 stale'
    alert_rule_test:
      - alertname: FlotillaDiskFullSoon
        eval_time: 8m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 4, severity: warning }
            exp_annotations:
              summary: The disk of a broker is full, or will be soon
              description: >-
                The disk of 4 has 5% free. A broker with a full disk stops leading and receiving records. If a second
                disk fills up, writes are rejected.
              runbook_url: docs/alerts/FlotillaDiskFullSoon.md
      - { alertname: FlotillaDiskFullSoon, eval_time: 50m, exp_alerts: [] }
      - alertname: FlotillaDiskFullSoon
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 1, severity: warning }
            exp_annotations:
              summary: The disk of a broker is full, or will be soon
              description: >-
                The disk of 1 has 28% free. A broker with a full disk stops leading and receiving records. If a second
                disk fills up, writes are rejected.
              runbook_url: docs/alerts/FlotillaDiskFullSoon.md

  - name: A WAL volume is full
    interval: 1m
    input_series:
      - series: 'flotilla_problems{job="flotilla", instance="1", code="wal-disk-full", severity="critical"}'
        values: '1x5 stale'
      - series: 'flotilla_problems{job="flotilla", instance="2", code="wal-disk-small", severity="notice"}'
        values: '1x10'
    alert_rule_test:
      - alertname: FlotillaWalDiskFull
        eval_time: 3m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 1, severity: warning }
            exp_annotations:
              summary: The WAL volume of a broker is full
              description: >-
                The volume of wal.dir on 1 has less free space than the WAL may need. The broker stops leading and
                receiving records. If a second disk fills up, writes are rejected.
              runbook_url: docs/alerts/FlotillaWalDiskFull.md
      - { alertname: FlotillaWalDiskFull, eval_time: 8m, exp_alerts: [] }

  # 100 records a minute. `late` lags by 12 minutes, `soon` by 5, and `done` has nothing left to read.
  - name: Groups are behind, also when the leader moves
    interval: 1m
    input_series:
      - { series: 'flotilla_partition_high_watermark{job="flotilla", instance="1", topic="orders", partition="0"}', values: '0+100x30 stale' }
      - { series: 'flotilla_partition_high_watermark{job="flotilla", instance="2", topic="orders", partition="0"}', values: '_x31 3100+100x40' }
      - { series: 'flotilla_consumer_group_offset{job="flotilla", instance="3", group="late", topic="orders", partition="0"}', values: '0x12 0+100x60' }
      - { series: 'flotilla_consumer_group_offset{job="flotilla", instance="3", group="soon", topic="orders", partition="0"}', values: '0x5 0+100x60' }
      - { series: 'flotilla_partition_high_watermark{job="flotilla", instance="1", topic="old", partition="0"}', values: '900x70' }
      - { series: 'flotilla_consumer_group_offset{job="flotilla", instance="3", group="done", topic="old", partition="0"}', values: '900x70' }
      # The progress of a resend never causes the alert.
      - { series: 'flotilla_consumer_group_offset{job="flotilla", instance="3", group="mailer.resent-dead-letters", topic="old", partition="0"}', values: '20x70' }
      # Deleted and created again in minute 30.
      - { series: 'flotilla_partition_high_watermark{job="flotilla", instance="1", topic="new", partition="0"}', values: '900x29 0+10x40' }
      - { series: 'flotilla_consumer_group_offset{job="flotilla", instance="3", group="soon", topic="new", partition="0"}', values: '900x29 0 0+10x39' }
    alert_rule_test:
      - { alertname: FlotillaGroupBehind, eval_time: 10m, exp_alerts: [] }
      - alertname: FlotillaGroupBehind
        eval_time: 29m
        exp_alerts: &behind
          - exp_labels: { job: flotilla, group: late, topic: orders, severity: warning }
            exp_annotations:
              summary: A consumer group is more than 10 minutes behind
              description: >-
                Group late has not committed records of orders that are older than 10 minutes, in 1 partitions.
              runbook_url: docs/alerts/FlotillaGroupBehind.md
      - { alertname: FlotillaGroupBehind, eval_time: 36m, exp_alerts: *behind }
      - { alertname: FlotillaGroupBehind, eval_time: 60m, exp_alerts: *behind }

  - name: Producers get errors for a moment, or for long
    interval: 1m
    input_series:
      - series: 'flotilla_responses_total{job="flotilla", instance="1", api="Produce", error="NONE"}'
        values: '0+100x30'
      - series: 'flotilla_responses_total{job="flotilla", instance="1", api="Produce", error="DUPLICATE_RESOURCE"}'
        values: '0+100x30'
      - series: 'flotilla_responses_total{job="flotilla", instance="1", api="Fetch", error="OFFSET_OUT_OF_RANGE"}'
        values: '0+1x30'
      - series: 'flotilla_responses_total{job="flotilla", instance="1", api="Produce", error="NOT_LEADER_OR_FOLLOWER"}'
        values: '0x5 20 40x25'
      - series: 'flotilla_responses_total{job="flotilla", instance="2", api="Produce", error="MESSAGE_TOO_LARGE"}'
        values: '0x5 0+1x10 10x15'
    alert_rule_test:
      - alertname: FlotillaProduceErrors
        eval_time: 14m
        exp_alerts:
          - exp_labels: { job: flotilla, error: MESSAGE_TOO_LARGE, severity: warning }
            exp_annotations:
              summary: Produce requests are failing
              description: 'Producers of flotilla have been getting MESSAGE_TOO_LARGE for minutes.'
              runbook_url: docs/alerts/FlotillaProduceErrors.md
      - { alertname: FlotillaProduceErrors, eval_time: 20m, exp_alerts: [] }

  # 2 of 100 flushes of broker 1 take 0.2 to 0.5 s.
  - name: A disk is slow
    interval: 1m
    input_series:
      - { series: 'flotilla_wal_flush_duration_seconds_bucket{job="flotilla", instance="1", le="0.2"}', values: '0+98x30' }
      - { series: 'flotilla_wal_flush_duration_seconds_bucket{job="flotilla", instance="1", le="0.5"}', values: '0+100x30' }
      - { series: 'flotilla_wal_flush_duration_seconds_bucket{job="flotilla", instance="1", le="+Inf"}', values: '0+100x30' }
      - { series: 'flotilla_wal_flush_duration_seconds_bucket{job="flotilla", instance="2", le="0.05"}', values: '0+100x30' }
      - { series: 'flotilla_wal_flush_duration_seconds_bucket{job="flotilla", instance="2", le="+Inf"}', values: '0+100x30' }
    alert_rule_test:
      - { alertname: FlotillaSlowFlushes, eval_time: 9m, exp_alerts: [] }
      - alertname: FlotillaSlowFlushes
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 1, severity: warning }
            exp_annotations:
              summary: The disk of a broker is slow
              description: 'The p99 flush latency of 1 is 350ms, which delays acknowledgements.'
              runbook_url: docs/alerts/FlotillaSlowFlushes.md

  - name: The clock of a broker is wrong
    interval: 1m
    input_series:
      - series: 'flotilla_problems{job="flotilla", instance="3", code="clock-off", severity="warning"}'
        values: '1x8 stale'
    alert_rule_test:
      - { alertname: FlotillaClocksDisagree, eval_time: 4m, exp_alerts: [] }
      - alertname: FlotillaClocksDisagree
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 3, severity: warning }
            exp_annotations:
              summary: The clocks of the brokers disagree
              description: >-
                Either the clock of 3 is wrong, or no majority agrees on the time and time-based retention is paused.
                `flotilla doctor` says which.
              runbook_url: docs/alerts/FlotillaClocksDisagree.md
      - { alertname: FlotillaClocksDisagree, eval_time: 15m, exp_alerts: [] }

  # Broker 1 passes two weeks after minute 5, and finishes in minute 11. Broker 2 is at four days.
  - name: A scrub is overdue
    interval: 1m
    input_series:
      - { series: 'flotilla_scrub_age_seconds{job="flotilla", instance="1"}', values: '1209300+60x10 0+60x5' }
      - { series: 'flotilla_scrub_age_seconds{job="flotilla", instance="2"}', values: '345600+60x16' }
    alert_rule_test:
      - { alertname: FlotillaScrubOverdue, eval_time: 4m, exp_alerts: [] }
      - alertname: FlotillaScrubOverdue
        eval_time: 8m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 1, severity: warning }
            exp_annotations:
              summary: A broker has not checked all its files for two weeks
              description: Corruption on 1 can go unnoticed. Raise `scrub.bytes.per.second`.
              runbook_url: docs/alerts/FlotillaScrubOverdue.md
      - { alertname: FlotillaScrubOverdue, eval_time: 13m, exp_alerts: [] }

  # Broker 1 repairs a range between two scrapes. Broker 2 has quarantined replicas until minute 5.
  - name: Corruption is found
    interval: 1m
    input_series:
      - { series: 'flotilla_scrub_damage_found_total{job="flotilla", instance="1"}', values: '0x9 1x100' }
      - { series: 'flotilla_scrub_mismatches_total{job="flotilla", instance="1"}', values: '0x110' }
      - { series: 'flotilla_raft_checksum_failures_total{job="flotilla", instance="1"}', values: '0x110' }
      - series: 'flotilla_problems{job="flotilla", instance="2", code="barred-replicas", severity="warning"}'
        values: '2x4 stale'
    alert_rule_test:
      - alertname: FlotillaDamageFound
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 2, severity: warning }
            exp_annotations:
              summary: A broker found corrupt data
              description: >-
                2 found corrupt data, which is repaired from other replicas. Its log has the locations. The alert
                resolves an hour after the last detection.
              runbook_url: docs/alerts/FlotillaDamageFound.md
      - alertname: FlotillaDamageFound
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 1, severity: warning }
            exp_annotations:
              summary: A broker found corrupt data
              description: >-
                1 found corrupt data, which is repaired from other replicas. Its log has the locations. The alert
                resolves an hour after the last detection.
              runbook_url: docs/alerts/FlotillaDamageFound.md
      - { alertname: FlotillaDamageFound, eval_time: 75m, exp_alerts: [] }

  - name: A broker restarts once, another repeatedly
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="flotilla", instance="1"}', values: '10x4 _ 300x40' }
      - { series: 'process_start_time_seconds{job="flotilla", instance="2"}', values: '10 70 _ 180 240x40' }
    alert_rule_test:
      - alertname: FlotillaRestarts
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 2, severity: warning }
            exp_annotations:
              summary: A broker keeps restarting
              description: '2 started 3 times in 15 minutes. Check its last log lines before each start.'
              runbook_url: docs/alerts/FlotillaRestarts.md
      - { alertname: FlotillaRestarts, eval_time: 20m, exp_alerts: [] }

  - name: A certificate nears expiry and is renewed
    interval: 5m
    input_series:
      - series: 'flotilla_certificate_expiry_seconds{job="flotilla", instance="1", listener="SASL_SSL"}'
        values: '1216800-300x240 31536000x60'
    alert_rule_test:
      - { alertname: FlotillaCertificateExpires, eval_time: 1h, exp_alerts: [] }
      - alertname: FlotillaCertificateExpires
        eval_time: 14h
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 1, listener: SASL_SSL, severity: warning }
            exp_annotations:
              summary: A broker certificate is about to expire
              description: >-
                The certificate of listener SASL_SSL on 1 expires in 13d 12h 0m 0s. Clients will then refuse to connect.
              runbook_url: docs/alerts/FlotillaCertificateExpires.md
      - { alertname: FlotillaCertificateExpires, eval_time: 22h, exp_alerts: [] }

  - name: The backup stalls
    interval: 1m
    input_series:
      - { series: 'flotilla_recovery_point_age_seconds{job="flotilla", instance="1"}', values: '20x5 60+60x20 30x5' }
    alert_rule_test:
      - { alertname: FlotillaBackupOld, eval_time: 12m, exp_alerts: [] }
      - alertname: FlotillaBackupOld
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: warning }
            exp_annotations:
              summary: The backup is out of date
              description: >-
                Losing all brokers of flotilla would lose the last 15m 0s of records. Run `flotilla backup status` for
                the cause.
              runbook_url: docs/alerts/FlotillaBackupOld.md
      - { alertname: FlotillaBackupOld, eval_time: 29m, exp_alerts: [] }

  - name: A mirror falls behind, and catches up
    interval: 1m
    input_series:
      - { series: 'flotilla_mirror_lag_records{job="flotilla", instance="1", topic="orders"}', values: '0x5 9x20 0x5' }
      - { series: 'flotilla_mirror_lag_seconds{job="flotilla", instance="1", topic="orders"}', values: '1x5 60+60x20 1x5' }
      - { series: 'flotilla_mirror_stopped{job="flotilla", instance="1", topic="orders"}', values: '0x32' }
    alert_rule_test:
      - { alertname: FlotillaMirrorBehind, eval_time: 12m, exp_alerts: [] }
      - alertname: FlotillaMirrorBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: warning }
            exp_annotations:
              summary: A mirror lags behind its source
              description: >-
                A mirrored topic of flotilla is 15m 0s behind. Run `flotilla mirror status` to see each topic.
              runbook_url: docs/alerts/FlotillaMirrorBehind.md
      - { alertname: FlotillaMirrorSilent, eval_time: 20m, exp_alerts: [] }
      - { alertname: FlotillaMirrorBehind, eval_time: 29m, exp_alerts: [] }

  - name: A mirror is killed in minute 6, and started in minute 21 while its source is down
    interval: 1m
    input_series:
      - { series: 'flotilla_mirror_lag_records{job="flotilla", instance="1", topic="orders"}', values: '0x5 stale _x24 0x5' }
      - { series: 'flotilla_mirror_lag_seconds{job="flotilla", instance="1", topic="orders"}', values: '1x5 60+60x14 stale _x9 1x5' }
      - { series: 'flotilla_mirror_stopped{job="flotilla", instance="1", topic="orders"}', values: '0x5 stale _x14 0x15' }
    alert_rule_test:
      - { alertname: FlotillaMirrorSilent, eval_time: 9m, exp_alerts: [] }
      - alertname: FlotillaMirrorSilent
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: warning }
            exp_annotations:
              summary: A mirror or its source is silent
              description: >-
                The lag of 1 of the mirrored topics of flotilla is unknown. Check that `flotilla mirror run` is running
                and reaches the source.
              runbook_url: docs/alerts/FlotillaMirrorSilent.md
      - { alertname: FlotillaMirrorBehind, eval_time: 20m, exp_alerts: [] }
      - alertname: FlotillaMirrorSilent
        eval_time: 23m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: warning }
            exp_annotations:
              summary: A mirror or its source is silent
              description: >-
                The lag of 1 of the mirrored topics of flotilla is unknown. Check that `flotilla mirror run` is running
                and reaches the source.
              runbook_url: docs/alerts/FlotillaMirrorSilent.md
      - { alertname: FlotillaMirrorSilent, eval_time: 32m, exp_alerts: [] }

  - name: A mirror stops for one topic, and cannot start another
    interval: 1m
    input_series:
      - { series: 'flotilla_mirror_lag_records{job="flotilla", instance="1", topic="orders"}', values: '0x5 9x20 0x5' }
      - { series: 'flotilla_mirror_lag_seconds{job="flotilla", instance="1", topic="orders"}', values: '1x5 60+60x20 1x5' }
      - { series: 'flotilla_mirror_stopped{job="flotilla", instance="1", topic="orders"}', values: '0x5 1x20 0x5' }
      - { series: 'flotilla_mirror_stopped{job="flotilla", instance="1", topic="stock"}', values: '_x10 1x8 stale' }
    alert_rule_test:
      - { alertname: FlotillaMirrorStopped, eval_time: 6m, exp_alerts: [] }
      - { alertname: FlotillaMirrorSilent, eval_time: 18m, exp_alerts: [] }
      - alertname: FlotillaMirrorStopped
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: flotilla, topic: orders, severity: warning }
            exp_annotations:
              summary: A mirror does not copy a topic
              description: >-
                Topic orders of flotilla does not get all that its source has. Run `flotilla mirror status` for the cause.
              runbook_url: docs/alerts/FlotillaMirrorStopped.md
      - { alertname: FlotillaMirrorBehind, eval_time: 20m, exp_alerts: [] }
      - { alertname: FlotillaMirrorStopped, eval_time: 29m, exp_alerts: [] }

  - name: A producer still writes to the source of a promoted topic
    interval: 1m
    input_series:
      - { series: 'flotilla_mirror_late_records{job="flotilla", instance="1", topic="orders"}', values: '0x5 2x5 0x5' }
    alert_rule_test:
      - { alertname: FlotillaMirrorLateRecords, eval_time: 5m, exp_alerts: [] }
      - alertname: FlotillaMirrorLateRecords
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: flotilla, topic: orders, severity: warning }
            exp_annotations:
              summary: Records have reached the source of a promoted topic
              description: >-
                Topic orders of flotilla lacks up to 2 of its source's records. Move their producer, and run
                `flotilla mirror copy-late orders`.
              runbook_url: docs/alerts/FlotillaMirrorLateRecords.md
      - { alertname: FlotillaMirrorLateRecords, eval_time: 13m, exp_alerts: [] }

  - name: An upgrade is not finished
    interval: 5m
    input_series:
      - { series: 'flotilla_build_info{job="flotilla", instance="1", version="1.1.0"}', values: '1x720' }
      - { series: 'flotilla_build_info{job="flotilla", instance="2", version="1.0.0"}', values: '1x480 stale' }
      - { series: 'flotilla_build_info{job="flotilla", instance="2", version="1.1.0"}', values: '_x481 1x240' }
      - { series: 'flotilla_build_info{job="flotilla-test", instance="3", version="1.2.0"}', values: '1x720' }
    alert_rule_test:
      - { alertname: FlotillaVersionsMixed, eval_time: 20h, exp_alerts: [] }
      - alertname: FlotillaVersionsMixed
        eval_time: 26h
        exp_alerts:
          - exp_labels: { job: flotilla, severity: warning }
            exp_annotations:
              summary: Brokers have run different versions for a day
              description: 'The brokers of flotilla run 2 different versions. Finish the upgrade.'
              runbook_url: docs/alerts/FlotillaVersionsMixed.md
      - { alertname: FlotillaVersionsMixed, eval_time: 45h, exp_alerts: [] }

  - name: A program leaks connections
    interval: 1m
    input_series:
      - { series: 'flotilla_limit_warning{job="flotilla", instance="1", limit="connections"}', values: '0x5 1x10 0x5' }
      - { series: 'flotilla_limit_warning{job="flotilla", instance="1", limit="topics"}', values: '0x22' }
    alert_rule_test:
      - { alertname: FlotillaLimitNear, eval_time: 8m, exp_alerts: [] }
      - alertname: FlotillaLimitNear
        eval_time: 14m
        exp_alerts:
          - exp_labels: { job: flotilla, limit: connections, severity: warning }
            exp_annotations:
              summary: Clients are using up a limit
              description: >-
                The limit on connections in flotilla is nearly used up, or was reached lately. `flotilla doctor` names
                the heaviest user.
              runbook_url: docs/alerts/FlotillaLimitNear.md
      - { alertname: FlotillaLimitNear, eval_time: 20m, exp_alerts: [] }

  - name: A consumer stands still, and a queue fails every attempt
    interval: 1m
    input_series:
      - series: 'flotilla_consumer_group_stuck_partitions{job="flotilla", instance="1", group="shipping"}'
        values: '_x2 2x3 stale'
      - series: 'flotilla_share_group_failing{job="flotilla", instance="1", group="mailer", topic="emails", partition="0"}'
        values: '0 0 1x3 0x2'
    alert_rule_test:
      - { alertname: FlotillaGroupStuck, eval_time: 1m, exp_alerts: [] }
      - { alertname: FlotillaJobsFailing, eval_time: 1m, exp_alerts: [] }
      - alertname: FlotillaGroupStuck
        eval_time: 3m
        exp_alerts:
          - exp_labels: { job: flotilla, group: shipping, severity: warning }
            exp_annotations:
              summary: A consumer group stands still
              description: >-
                Group shipping has members, but does not commit the records that wait in 2 partitions.
                `flotilla doctor` names them.
              runbook_url: docs/alerts/FlotillaGroupStuck.md
      - alertname: FlotillaJobsFailing
        eval_time: 3m
        exp_alerts:
          - exp_labels: { job: flotilla, group: mailer, severity: warning }
            exp_annotations:
              summary: A share group fails every attempt
              description: Jobs of mailer have been failing for over a minute. `flotilla groups describe` shows the reasons.
              runbook_url: docs/alerts/FlotillaJobsFailing.md
      - { alertname: FlotillaGroupStuck, eval_time: 7m, exp_alerts: [] }
      - { alertname: FlotillaJobsFailing, eval_time: 7m, exp_alerts: [] }

  - name: Jobs die under two leaders
    interval: 1m
    input_series:
      - series: 'flotilla_share_group_dying{job="flotilla", instance="1", group="mailer", topic="emails", partition="0"}'
        values: '0x4 1x4 stale'
      - series: 'flotilla_share_group_dying{job="flotilla", instance="2", group="mailer", topic="emails", partition="0"}'
        values: '_x10 1x5 0x5'
    alert_rule_test:
      - { alertname: FlotillaJobsDying, eval_time: 6m, exp_alerts: [] }
      - alertname: FlotillaJobsDying
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: flotilla, group: mailer, severity: warning }
            exp_annotations:
              summary: A share group gives up on many jobs
              description: Many jobs of mailer are rejected or run out of attempts. `flotilla groups describe` shows the reasons.
              runbook_url: docs/alerts/FlotillaJobsDying.md
      - { alertname: FlotillaJobsDying, eval_time: 18m, exp_alerts: [] }

  - name: A hung job holds up others, and a long one does not
    interval: 1m
    input_series:
      - series: 'flotilla_share_group_oldest_running_seconds{job="flotilla", instance="1", group="mailer", topic="emails", partition="0"}'
        values: '0+60x70 0x5'
      - series: 'flotilla_share_group_oldest_waiting_seconds{job="flotilla", instance="2", group="mailer", topic="emails", partition="1"}'
        values: '0+60x70 0x5'
      - series: 'flotilla_share_group_oldest_running_seconds{job="flotilla", instance="1", group="videos", topic="emails", partition="0"}'
        values: '0+60x76'
      - series: 'flotilla_share_group_oldest_waiting_seconds{job="flotilla", instance="1", group="videos", topic="emails", partition="0"}'
        values: '0x76'
    alert_rule_test:
      - { alertname: FlotillaJobsHung, eval_time: 14m, exp_alerts: [] }
      - alertname: FlotillaJobsHung
        eval_time: 17m
        exp_alerts:
          - exp_labels: { job: flotilla, group: mailer, severity: warning }
            exp_annotations:
              summary: A job may be hung while others wait
              description: A job of mailer has been running for more than 10 minutes. `flotilla doctor` names it.
              runbook_url: docs/alerts/FlotillaJobsHung.md
      - { alertname: FlotillaJobsHung, eval_time: 73m, exp_alerts: [] }
      - { alertname: FlotillaJobsOld, eval_time: 60m, exp_alerts: [] }
      - alertname: FlotillaJobsOld
        eval_time: 67m
        exp_alerts:
          - exp_labels: { job: flotilla, group: mailer, severity: warning }
            exp_annotations:
              summary: Jobs have waited for more than an hour
              description: The workers of mailer are stopped, paused or too slow.
              runbook_url: docs/alerts/FlotillaJobsOld.md
      - { alertname: FlotillaJobsOld, eval_time: 73m, exp_alerts: [] }

  - name: A pause and then a limit hold old jobs back
    interval: 1m
    input_series:
      - series: 'flotilla_share_group_oldest_waiting_seconds{job="flotilla", instance="1", group="mailer", topic="emails", partition="0"}'
        values: '0+60x90'
      - series: 'flotilla_share_group_oldest_running_seconds{job="flotilla", instance="1", group="mailer", topic="emails", partition="0"}'
        values: '0+60x70 0x20'
      - series: 'flotilla_share_group_paused{job="flotilla", instance="1", group="mailer", topic="emails", partition="0"}'
        values: '1x70 0x20'
      - series: 'flotilla_share_group_limited{job="flotilla", instance="1", group="mailer", topic="emails", partition="0"}'
        values: '0x70 1x9 0x10'
    alert_rule_test:
      - { alertname: FlotillaJobsHung, eval_time: 67m, exp_alerts: [] }
      - { alertname: FlotillaJobsOld, eval_time: 67m, exp_alerts: [] }
      - { alertname: FlotillaJobsOld, eval_time: 79m, exp_alerts: [] }
      - { alertname: FlotillaJobsHeldBack, eval_time: 60m, exp_alerts: [] }
      - alertname: FlotillaJobsHeldBack
        eval_time: 73m
        exp_alerts:
          - exp_labels: { job: flotilla, group: mailer, severity: warning }
            exp_annotations:
              summary: A pause or a limit has held jobs back for more than an hour
              description: Group mailer is paused or at one of its limits, so more workers would not help.
              runbook_url: docs/alerts/FlotillaJobsHeldBack.md
      - { alertname: FlotillaJobsHeldBack, eval_time: 83m, exp_alerts: [] }

  - name: An old count of deleted jobs moves to another leader, and a third leader deletes more at once
    interval: 1m
    input_series:
      - series: 'flotilla_share_group_outcomes_total{job="flotilla", instance="1", group="mailer", topic="emails", partition="0", outcome="deleted"}'
        values: '7x9 stale'
      - series: 'flotilla_share_group_outcomes_total{job="flotilla", instance="2", group="mailer", topic="emails", partition="0", outcome="deleted"}'
        values: '_x10 7x9 stale'
      - series: 'flotilla_share_group_outcomes_total{job="flotilla", instance="3", group="mailer", topic="emails", partition="0", outcome="deleted"}'
        values: '_x20 9x70'
    alert_rule_test:
      - { alertname: FlotillaJobsDeleted, eval_time: 15m, exp_alerts: [] }
      - alertname: FlotillaJobsDeleted
        eval_time: 21m
        exp_alerts:
          - exp_labels: { job: flotilla, group: mailer, severity: warning }
            exp_annotations:
              summary: Unfinished jobs were deleted
              description: Jobs of mailer were deleted in the last hour, and have no dead letters.
              runbook_url: docs/alerts/FlotillaJobsDeleted.md
      - { alertname: FlotillaJobsDeleted, eval_time: 85m, exp_alerts: [] }
