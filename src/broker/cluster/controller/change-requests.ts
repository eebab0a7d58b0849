/** The changes of topics and configs that handlers request from the controller. */
import type { Outcome } from './change-outcomes.ts';

export interface NewTopic {
  readonly name: string;
  /** -1: broker default. */
  readonly partitionCount: number;
  readonly replicationFactor: number;
  /** Partition → broker ids, or empty. */
  readonly assignments: readonly { partition: number; brokerIds: readonly number[] }[];
  readonly configs: readonly { name: string; value: string | null }[];
}

export interface NewTopicOutcome extends Outcome {
  /** The property whose limit the topic would exceed. */
  readonly limit?: string;
  readonly name: string;
  readonly topicId: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
}

export interface ConfigChange {
  readonly resource: 'topic' | 'broker' | 'group';
  /** Topic name or group id; broker id as text, '' for the cluster default. */
  readonly resourceName: string;
  readonly operations: readonly {
    name: string;
    operation: 'set' | 'delete' | 'append' | 'subtract';
    value: string | null;
  }[];
}
