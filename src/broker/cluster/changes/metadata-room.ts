/**
 * What one change may still add to the metadata. Only plans ask, and only for growth, so a cluster above a limit still
 * replays its log, deletes and repairs.
 */

import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type Outcome, refuse } from '../controller/change-outcomes.ts';
import { LIMIT_BY_PROPERTY } from '../metadata/metadata-limits.ts';
import {
  METADATA_LIMITS,
  type MetadataAmounts,
  type MetadataLimit,
  metadataUsage,
  partitionBytes,
  resourceBytes,
} from '../metadata/metadata-usage.ts';
import type { PartitionBrokers } from './partition-brokers.ts';
import type { PlacedTopic } from './place-topic.ts';
import type { PlanContext } from './plan.ts';

export interface LimitRefusal extends Outcome {
  readonly limit: MetadataLimit;
}

export class MetadataRoom {
  readonly #limits: MetadataAmounts;
  readonly #used: Record<MetadataLimit, number>;
  readonly #onLimit: PlanContext['onLimit'];

  constructor({ state, limits, onLimit }: Pick<PlanContext, 'state' | 'limits' | 'onLimit'>) {
    this.#onLimit = onLimit;
    this.#limits = limits;
    this.#used = { ...metadataUsage(state) };
  }

  takeTopic({ name, configs, partitions, isInternal }: PlacedTopic): LimitRefusal | undefined {
    return isInternal ? undefined : this.#take(1, partitions, resourceBytes(name, configs));
  }

  takePartitions(partitions: PartitionBrokers): LimitRefusal | undefined {
    return this.#take(0, partitions, 0);
  }

  takeBytes(bytes: number): LimitRefusal | undefined {
    return this.#take(0, [], bytes);
  }

  /** Takes all of it or nothing. */
  #take(topics: number, partitions: PartitionBrokers, bytes: number): LimitRefusal | undefined {
    const wanted = [
      ['max.topics', topics],
      ['max.partitions', partitions.length],
      ['max.metadata.bytes', partitions.reduce((sum, replicas) => sum + partitionBytes(replicas), bytes)],
    ] as const;
    for (const [limit, amount] of wanted) {
      const total = this.#used[limit] + amount;
      if (amount <= 0 || total <= this.#limits[limit]) continue;
      this.#onLimit?.(LIMIT_BY_PROPERTY[limit]);
      const message = `The cluster would have ${total} ${METADATA_LIMITS[limit]}, but ${limit} is ${this.#limits[limit]}`;
      return { ...refuse(ErrorCode.POLICY_VIOLATION, message), limit };
    }
    for (const [limit, amount] of wanted) this.#used[limit] += amount;
    return undefined;
  }
}
