/** A broker's tiered storage: serves reads, and uploads, checks and deletes the objects of partitions that it leads. */

import type { PartitionDamageError } from '../../broker/partition/log/partition-damage-error.ts';
import type { ConfirmExtents, TierablePartition } from '../../broker/partition/tier/tierable-partition.ts';
import { tieredKey } from '../../broker/partition/tier/tiered-extent.ts';
import { CountedStore } from '../../std/counted-store.ts';
import type { Environment } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { MemoryPool } from '../../std/memory-pool.ts';
import { type ObjectStore, ObjectStoreError } from '../../std/object-store.ts';
import { Pace } from '../../std/pace.ts';
import type { BackupNeeds } from './backup-needs.ts';
import { BucketProblems } from './bucket-problems.ts';
import { BucketReader } from './bucket-reader.ts';
import { ChunkCache } from './chunk-cache.ts';
import { DeletedTopics, type DeletedTopicsOptions } from './deleted-topics.ts';
import { ListReader } from './list-reader.ts';
import { ListWriter } from './list-writer.ts';
import { TierRemovals } from './tier-removals.ts';
import { type MissingObject, TierRepairs, type TierRepairsOptions } from './tier-repairs.ts';
import type { TierRules } from './tier-rules.ts';
import { TierUploads } from './tier-uploads.ts';

export interface TierOptions {
  readonly store: ObjectStore;
  /** The prefix of all keys of the cluster. It ends with a slash. */
  readonly prefix: string;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random' | 'budgets'>;
  readonly log: Log;
  readonly rules: TierRules;
  /** Shared by all uploads of this broker. */
  readonly copyPace: Pace;
  /** remote.log.manager.fetch.max.bytes.per.second */
  readonly fetchBytesPerSecond: number;
  /** remote.fetch.cache.bytes */
  readonly cacheBytes: number;
  /** remote.log.manager.task.interval.ms */
  readonly intervalMs: number;
  readonly needs: BackupNeeds;
  /** See {@link TierRepairs}. */
  wasTakenOver(): Promise<boolean>;
}

/** Available once the broker has joined its cluster. */
export interface TieredCluster extends Pick<DeletedTopicsOptions, 'topicIds'>, Pick<TierRepairsOptions, 'othersFind'> {
  partitions(): Iterable<TierablePartition>;
}

export class Tier {
  readonly cold: BucketReader;
  readonly lists: ListReader;
  readonly store: CountedStore;
  readonly confirm: ConfirmExtents = async (partition, extents) => this.#repairs?.confirm(partition, extents) ?? 0;
  readonly #options: TierOptions;
  readonly #problems: BucketProblems;
  readonly #chunks: ChunkCache;
  #uploads: TierUploads | undefined;
  #repairs: TierRepairs | undefined;
  #tasks: readonly { start(): void; stop(): void }[] = [];
  #partitions: TieredCluster['partitions'] = () => [];

  constructor(options: TierOptions) {
    this.#options = options;
    const { environment, log, prefix, rules } = options;
    this.store = new CountedStore(options.store);
    this.#problems = new BucketProblems(log, environment.clock);
    const pace = new Pace(environment, options.fetchBytesPerSecond);
    this.lists = new ListReader({ store: this.store, prefix, pace, log, clock: environment.clock });
    this.#chunks = new ChunkCache({
      store: this.store,
      environment,
      pace,
      limitBytes: options.cacheBytes,
      chunkBytes: rules.chunkBytes,
      onFetched: (error) => {
        if (error === undefined) this.#problems.succeeded('fetch');
        else if (error instanceof ObjectStoreError) this.#problems.failed('fetch', error);
      },
    });
    this.cold = new BucketReader({
      chunks: this.#chunks,
      open: (log, list) =>
        this.lists.open(log, list).catch((error: unknown) => {
          if (error instanceof ObjectStoreError) this.#problems.failed('fetch', error);
          throw error;
        }),
      keyOf: (log, extent) => prefix + tieredKey(log, extent),
      chunkBytes: rules.chunkBytes,
      clock: environment.clock,
      budgets: environment.budgets,
    });
  }

  /** How long uploads have been failing or invisible to other brokers, or 0. */
  get copyStalledMs(): number {
    return Math.max(this.#problems.ageMs('copy'), this.#problems.ageMs('share'));
  }

  /** How long a read has been waiting for room in the cache, or 0. */
  get cacheWaitMs(): number {
    return this.#chunks.blockedMs;
  }

  get isBucketFull(): boolean {
    return this.#problems.isFull;
  }

  get damagedReads(): number {
    return this.#problems.damagedReads;
  }

  /** See {@link BucketProblems.unreadable}. */
  get unreadable(): ReadonlyMap<string, string> {
    return this.#problems.unreadable;
  }

  foundDamage(partition: string, damage: PartitionDamageError): void {
    this.#repairs?.suspect(damage.path);
    this.#problems.foundDamage(partition, damage);
  }

  missingObjects(): readonly MissingObject[] {
    return this.#repairs?.missingObjects() ?? [];
  }

  /** The partitions that this broker leads. */
  *partitions(): Generator<TierablePartition> {
    for (const partition of this.#partitions()) if (partition.ledTerm !== undefined) yield partition;
  }

  memoryPools(): MemoryPool[] {
    const pools: MemoryPool[] = [
      { name: 'cold', usedBytes: this.#chunks.usedBytes, limitBytes: this.#chunks.limitBytes },
    ];
    const uploads = this.#uploads;
    if (uploads !== undefined) {
      pools.push({ name: 'copies', usedBytes: uploads.usedBytes, limitBytes: uploads.limitBytes });
    }
    return pools;
  }

  start({ partitions, topicIds, othersFind }: TieredCluster): void {
    const { environment, rules, copyPace, log, prefix, intervalMs, needs, wasTakenOver } = this.#options;
    this.#partitions = partitions;
    const shared = {
      store: this.store,
      lists: this.lists,
      prefix,
      environment,
      rules,
      problems: this.#problems,
      intervalMs,
      partitions,
    };
    const uploads = new TierUploads({ ...shared, pace: copyPace, log });
    this.#uploads = uploads;
    this.#repairs = new TierRepairs({ ...shared, pace: copyPace, log, wasTakenOver, othersFind });
    this.#tasks = [
      uploads,
      this.#repairs,
      new TierRemovals({ ...shared, needs, takeRemains: () => uploads.takeRemains() }),
      new DeletedTopics({ ...shared, needs, intervalMs: rules.deletedTopicsMs, topicIds }),
      new ListWriter({ ...shared, log, leave: (key) => uploads.leave(key) }),
    ];
    for (const task of this.#tasks) task.start();
  }

  stop(): void {
    for (const task of this.#tasks) task.stop();
  }
}
