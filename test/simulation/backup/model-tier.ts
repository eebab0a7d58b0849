/** Tiered storage for model partitions. Uploads are modelled, but deletion uses the production code. */

import type { TierablePartition } from '../../../src/broker/partition/tier/tierable-partition.ts';
import { type TieredExtent, tieredKey } from '../../../src/broker/partition/tier/tiered-extent.ts';
import { BackupFolder } from '../../../src/modules/remote/backup/backup-folder.ts';
import { TierNeeds } from '../../../src/modules/remote/backup/tier-needs.ts';
import { BucketProblems } from '../../../src/modules/remote/tier/bucket-problems.ts';
import { DeletedTopics } from '../../../src/modules/remote/tier/deleted-topics.ts';
import { TierRemovals } from '../../../src/modules/remote/tier/tier-removals.ts';
import { crc32c } from '../../../src/std/crc32c.ts';
import { toHex } from '../../../src/std/hex.ts';
import { SILENT_LOG } from '../../../src/std/log.ts';
import type { ObjectStore } from '../../../src/std/object-store.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { SimulatedMachineTime } from '../simulated-clock.ts';
import { LATE_MS } from '../simulated-object-store.ts';
import { type ModelPartition, NO_TIER, recordsOf, type TierOfModel } from './model-partition.ts';

const INTERVAL_MS = 700;
const RULES = { failedUploadsMs: 1.2 * LATE_MS, droppedMs: 2_000, deletedTopicsMs: 2_000 };
const INDEX = Buffer.from('index');

interface ModelTierOptions {
  readonly clusterId: string;
  readonly broker: number;
  readonly machine: SimulatedMachineTime;
  readonly store: ObjectStore;
  readonly random: SeededRandom;
  partitions(): Iterable<ModelPartition>;
  topicIds(): Promise<ReadonlySet<string> | undefined>;
}

/** One per broker process. */
export class ModelTier {
  readonly #options: ModelTierOptions;
  readonly #views = new Map<ModelPartition, TierablePartition>();
  #failed: { readonly key: string; readonly atMs: number; isNeeded(): boolean }[] = [];

  constructor(options: ModelTierOptions) {
    this.#options = options;
    const { clusterId, machine, store, random, partitions, topicIds } = options;
    const shared = {
      store,
      prefix: this.#prefix,
      environment: { clock: machine, timers: machine, random },
      problems: new BucketProblems(SILENT_LOG, machine),
      needs: new TierNeeds(new BackupFolder(store, 'prod/', clusterId)),
    };
    new TierRemovals({
      ...shared,
      rules: RULES,
      intervalMs: INTERVAL_MS,
      partitions: () => [...partitions()].map((partition) => this.#viewOf(partition)),
      takeRemains: () => this.#takeRemains(),
    }).start();
    new DeletedTopics({ ...shared, intervalMs: RULES.deletedTopicsMs, topicIds }).start();
  }

  get #prefix(): string {
    return `prod/${this.#options.clusterId}/`;
  }

  /** Copies the next records of a partition that this broker leads, up to `to`. */
  async copy(partition: ModelPartition, to: number): Promise<void> {
    const { machine, store, random, broker } = this.#options;
    const { term, now, borders } = partition;
    const base = partition.tier.extents.at(-1)?.next ?? borders.findLast((border) => border <= now.start)!;
    if (to <= base || to <= now.start) return;
    const records = recordsOf(base, to);
    const extent: TieredExtent = {
      base,
      next: to,
      term,
      nonce: toHex(random.bytes(8)),
      sizeBytes: records.length,
      indexBytes: INDEX.length,
      checksum: crc32c(records),
      maxTimestampMs: -1,
    };
    const key = this.#prefix + tieredKey(partition, extent);
    const isNeeded = (): boolean => partition.tier.extents.some(({ nonce }) => nonce === extent.nonce);
    try {
      await store.create(key, [records, INDEX]);
      const follows = (partition.tier.extents.at(-1)?.next ?? base) === base && to > partition.now.start;
      if (partition.leader === broker && partition.term === term && follows && !isNeeded()) {
        partition.apply({}, machine.wallMs());
        partition.tier = { ...partition.tier, extents: [...partition.tier.extents, extent] };
        return;
      }
    } catch {
      // The upload may have succeeded anyway.
    }
    this.#failed.push({ key, atMs: machine.monotonicMs(), isNeeded });
  }

  #takeRemains(): string[] {
    const untilMs = this.#options.machine.monotonicMs() - RULES.failedUploadsMs;
    const over = this.#failed.filter(({ atMs }) => atMs <= untilMs);
    this.#failed = this.#failed.filter(({ atMs }) => atMs > untilMs);
    return over.filter(({ isNeeded }) => !isNeeded()).map(({ key }) => key);
  }

  /** This broker's view, which is stale if it was deposed. */
  #viewOf(partition: ModelPartition): TierablePartition {
    const { broker, machine } = this.#options;
    const known = this.#views.get(partition);
    if (known !== undefined) return known;
    const seen = (): TierOfModel & { readonly term: number | undefined } => {
      if (partition.leader === broker) return { ...partition.tier, term: partition.term };
      const { deposed } = partition;
      return deposed?.leader === broker ? deposed : { ...NO_TIER, term: undefined };
    };
    const view: TierablePartition = {
      topic: partition.topicId,
      topicId: partition.topicId,
      partition: partition.partition,
      get ledTerm() {
        return seen().term;
      },
      isTiered: true,
      mayHaveObjects: true,
      untiered: () => undefined,
      heldBytes: 0,
      localStartOffset: 0,
      get extents() {
        return seen().extents;
      },
      get dropped() {
        return seen().dropped;
      },
      readBatches: () => Promise.reject(new Error('The model copies by itself')),
      addExtent: () => Promise.reject(new Error('The model copies by itself')),
      forgetDropped: async (extents) => {
        if (partition.leader !== broker) throw new Error('Another broker leads the partition');
        const nonces = new Set(extents.map(({ nonce }) => nonce));
        partition.apply({}, machine.wallMs());
        const dropped = partition.tier.dropped.filter(({ nonce }) => !nonces.has(nonce));
        partition.tier = { ...partition.tier, dropped };
      },
    };
    this.#views.set(partition, view);
    return view;
  }
}
