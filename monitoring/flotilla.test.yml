# promtool test rules monitoring/flotilla.test.yml
rule_files: [flotilla.rules.yml]
evaluation_interval: 1m

tests:
  # The second broker restarts alone in minute 10: until it takes part in the cluster it has only metrics of its process.
  - name: The quorum is lost, and in the end all brokers are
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
                More than half of the brokers that vote on the metadata of flotilla have to be there. Until then topics can not be created
                or changed, and nothing that fails is replaced.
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
              description: 1 does not answer Prometheus.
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
              summary: The cluster misses a broker
              description: A broker of flotilla is away. `flotilla doctor` names it.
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
                More than half of the brokers that vote on the metadata of  have to be there. Until then topics can not be created
                or changed, and nothing that fails is replaced.
              runbook_url: docs/alerts/FlotillaQuorumLost.md

  - name: Partitions have no leader, or too few replicas
    interval: 1m
    input_series:
      # An election is no reason.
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
              summary: Partitions are without a leader
              description: >-
                Nothing is written to 7 partitions of flotilla or read from them. `flotilla doctor` names them, and the brokers that have
                to start.
              runbook_url: docs/alerts/FlotillaNoLeader.md
      - { alertname: FlotillaNoLeader, eval_time: 17m, exp_alerts: [] }
      - alertname: FlotillaTooFewReplicas
        eval_time: 8m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: critical }
            exp_annotations:
              summary: Partitions take no records
              description: >-
                Fewer replicas are in sync than min.insync.replicas asks for, so producers of flotilla get NOT_ENOUGH_REPLICAS. `flotilla
                doctor` names the partitions and the brokers that are missing.
              runbook_url: docs/alerts/FlotillaTooFewReplicas.md
      - { alertname: FlotillaTooFewReplicas, eval_time: 18m, exp_alerts: [] }
      - { alertname: FlotillaNextFailureStopsWrites, eval_time: 14m, exp_alerts: [] }
      - alertname: FlotillaNextFailureStopsWrites
        eval_time: 18m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: warning }
            exp_annotations:
              summary: The next broker that fails stops producers
              description: >-
                Partitions of flotilla take no records if one more replica falls behind. Restart no broker now; `flotilla doctor` says what
                is missing.
              runbook_url: docs/alerts/FlotillaNextFailureStopsWrites.md
      - { alertname: FlotillaNextFailureStopsWrites, eval_time: 24m, exp_alerts: [] }
      - { alertname: FlotillaUnderReplicated, eval_time: 40m, exp_alerts: [] }
      - alertname: FlotillaUnderReplicated
        eval_time: 43m
        exp_alerts:
          - exp_labels: { job: flotilla, severity: warning }
            exp_annotations:
              summary: Partitions have lacked a replica for long
              description: 5 partitions of flotilla have a replica that is away or does not keep up.
              runbook_url: docs/alerts/FlotillaUnderReplicated.md

  # Of 1000 bytes. Retention deletes as much as comes in on the second disk, and the third one is far from full.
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
                5% of the disk of 4 are free. A broker whose disk is full leads nothing and gets no records; when a second one is, producers
                are refused.
              runbook_url: docs/alerts/FlotillaDiskFullSoon.md
      - { alertname: FlotillaDiskFullSoon, eval_time: 50m, exp_alerts: [] }
      - alertname: FlotillaDiskFullSoon
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 1, severity: warning }
            exp_annotations:
              summary: The disk of a broker is full, or will be soon
              description: >-
                28% of the disk of 1 are free. A broker whose disk is full leads nothing and gets no records; when a second one is, producers
                are refused.
              runbook_url: docs/alerts/FlotillaDiskFullSoon.md

  # 100 records a minute. `late` commits what is 12 minutes old, `soon` what is 5 minutes old; `done` wants nothing more.
  - name: Groups are behind, also when the leader moves
    interval: 1m
    input_series:
      - { series: 'flotilla_partition_high_watermark{job="flotilla", instance="1", topic="orders", partition="0"}', values: '0+100x30 stale' }
      - { series: 'flotilla_partition_high_watermark{job="flotilla", instance="2", topic="orders", partition="0"}', values: '_x31 3100+100x40' }
      - { series: 'flotilla_consumer_group_offset{job="flotilla", instance="3", group="late", topic="orders", partition="0"}', values: '0x12 0+100x60' }
      - { series: 'flotilla_consumer_group_offset{job="flotilla", instance="3", group="soon", topic="orders", partition="0"}', values: '0x5 0+100x60' }
      - { series: 'flotilla_partition_high_watermark{job="flotilla", instance="1", topic="old", partition="0"}', values: '900x70' }
      - { series: 'flotilla_consumer_group_offset{job="flotilla", instance="3", group="done", topic="old", partition="0"}', values: '900x70' }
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
              description: Group late has not committed records of orders that are older than 10 minutes, in 1 partitions.
              runbook_url: docs/alerts/FlotillaGroupBehind.md
      - { alertname: FlotillaGroupBehind, eval_time: 36m, exp_alerts: *behind }
      - { alertname: FlotillaGroupBehind, eval_time: 60m, exp_alerts: *behind }

  - name: Producers get errors for a moment, or for long
    interval: 1m
    input_series:
      - series: 'flotilla_responses_total{job="flotilla", instance="1", api="Produce", error="NONE"}'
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
              summary: Producers are refused
              description: Producers of flotilla have been getting MESSAGE_TOO_LARGE for minutes.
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
              description: One of 100 flushes of 1 takes 350ms or more. Acknowledgements wait for them.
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
                The clock of 3 is wrong, or no majority agrees on a time and nothing is deleted for its age. `flotilla doctor` says which.
              runbook_url: docs/alerts/FlotillaClocksDisagree.md
      - { alertname: FlotillaClocksDisagree, eval_time: 15m, exp_alerts: [] }

  # Broker 1 repairs a place between two scrapes; replicas of broker 2 are barred until minute 5.
  - name: Damage is found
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
              summary: A broker found damaged data
              description: >-
                2 read other bytes than were written. They are repaired from other replicas; the log names the places. Ends an hour after
                the last damage.
              runbook_url: docs/alerts/FlotillaDamageFound.md
      - alertname: FlotillaDamageFound
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: flotilla, instance: 1, severity: warning }
            exp_annotations:
              summary: A broker found damaged data
              description: >-
                1 read other bytes than were written. They are repaired from other replicas; the log names the places. Ends an hour after
                the last damage.
              runbook_url: docs/alerts/FlotillaDamageFound.md
      - { alertname: FlotillaDamageFound, eval_time: 75m, exp_alerts: [] }

  - name: A broker restarts once, another one again and again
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
              summary: A broker starts again and again
              description: 2 started 3 times in 15 minutes. The end of its log before each start says why.
              runbook_url: docs/alerts/FlotillaRestarts.md
      - { alertname: FlotillaRestarts, eval_time: 20m, exp_alerts: [] }

  - name: A certificate expires, and a new one comes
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
              summary: The certificate of a broker expires
              description: >-
                That of listener SASL_SSL of 1 is valid for 13d 12h 0m 0s. Clients refuse to connect then.
              runbook_url: docs/alerts/FlotillaCertificateExpires.md
      - { alertname: FlotillaCertificateExpires, eval_time: 22h, exp_alerts: [] }

  - name: The backup does not go on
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
              summary: The backup of the cluster does not go on
              description: >-
                The loss of all brokers of flotilla would cost the records of the last 15m 0s. `flotilla backup status` says why.
              runbook_url: docs/alerts/FlotillaBackupOld.md
      - { alertname: FlotillaBackupOld, eval_time: 29m, exp_alerts: [] }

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
              description: 'flotilla has brokers of 2 versions: an upgrade was begun and not finished.'
              runbook_url: docs/alerts/FlotillaVersionsMixed.md
      - { alertname: FlotillaVersionsMixed, eval_time: 45h, exp_alerts: [] }
