import { expect, test } from 'vitest';
import { isKafkaConfig } from './kafka-config-names.ts';

test.each([
  ['topic', ['retention.ms', 'remote.storage.enable', 'preallocate'], ['backup.enable', 'iceberg.enable']],
  ['group', ['share.delivery.count.limit'], ['share.delivery.paused', 'errors.deadletterqueue.topic.name']],
  ['broker', ['log.retention.ms', 'leader.replication.throttled.rate'], ['gateway.exempt.client.ids']],
] as const)("AlterConfigs resets only Kafka's configs of a %s", (resource, reset, kept) => {
  expect([...reset, ...kept].filter((name) => isKafkaConfig(resource, name))).toEqual(reset);
});
