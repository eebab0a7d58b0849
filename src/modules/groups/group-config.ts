import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import type { SHARE_PROPERTIES } from '../../broker/config/share-configs.ts';

export interface GroupConfig {
  readonly initialRebalanceDelayMs: number;
  readonly sessionTimeoutMinMs: number;
  readonly sessionTimeoutMaxMs: number;
  readonly membersMax: number;
  /** In characters, although the property says bytes. */
  readonly offsetMetadataLengthMax: number;
  readonly offsetsRetentionMs: number;
  readonly consumerMembersMax: number;
  readonly assignors: BrokerConfig['group.consumer.assignors'];
  readonly migrationPolicy: BrokerConfig['group.consumer.migration.policy'];
  readonly ordersConnections: boolean;
  readonly shareProperties: Pick<BrokerConfig, keyof typeof SHARE_PROPERTIES>;
}

export function groupConfigOf(config: BrokerConfig): GroupConfig {
  return {
    initialRebalanceDelayMs: config['group.initial.rebalance.delay.ms'],
    sessionTimeoutMinMs: config['group.min.session.timeout.ms'],
    sessionTimeoutMaxMs: config['group.max.session.timeout.ms'],
    membersMax: config['group.max.size'],
    offsetMetadataLengthMax: config['offset.metadata.max.bytes'],
    offsetsRetentionMs: config['offsets.retention.minutes'] * 60_000,
    consumerMembersMax: config['group.consumer.max.size'],
    assignors: config['group.consumer.assignors'],
    migrationPolicy: config['group.consumer.migration.policy'],
    ordersConnections: config['transaction.connection.order.enable'],
    shareProperties: config,
  };
}
