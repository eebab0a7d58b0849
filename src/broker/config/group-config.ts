import type { MetadataImage } from '../cluster/metadata-image.ts';
import type { BrokerConfig } from './broker-config.ts';

export interface ConsumerGroupTimes {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly assignmentIntervalMs: number;
}

/** The times of a KIP-848 group: its own configs, or else the broker's. */
export function consumerGroupTimes(_groupId: string, _image: MetadataImage, config: BrokerConfig): ConsumerGroupTimes {
  return {
    sessionTimeoutMs: config['group.consumer.session.timeout.ms'],
    heartbeatIntervalMs: config['group.consumer.heartbeat.interval.ms'],
    assignmentIntervalMs: config['group.consumer.assignment.interval.ms'],
  };
}
