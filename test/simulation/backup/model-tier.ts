/** Tiered storage for model partitions. Uploads are modelled, but lists and deletion use the production code. */

import { TierState } from '../../../src/broker/partition/tier/tier-state.ts';
import type { TierablePartition } from '../../../src/broker/partition/tier/tierable-partition.ts';
import { type TieredExtent, tieredKey } from '../../../src/broker/partition/tier/tiered-extent.ts';
import { TierNeeds } from '../../../src/modules/backup/points/tier-needs.ts';
import { BackupFolder } from '../../../src/modules/bucket/backup-folder.ts';
import { BucketProblems } from '../../../src/modules/tier/bucket-problems.ts';
import { DeletedTopics } from '../../../src/modules/tier/deleted-topics.ts';
import { ListReader } from '../../../src/modules/tier/list-reader.ts';
import { ListWriter } from '../../../src/modules/tier/list-writer.ts';
import { TierRemovals } from '../../../src/modules/tier/tier-removals.ts';
import { crc32c } from '../../../src/std/crc32c.ts';
import { toHex } from '../../../src/std/hex.ts';
import { SILENT_LOG } from '../../../src/std/log.ts';
import type { ObjectStore } from '../../../src/std/object-store.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { SimulatedMachineTime } from '../simulated-clock.ts';
import { LATE_MS } from '../simulated-object-store.ts';
import { type ModelPartition, recordsOf } from './model-partition.ts';

const INTERVAL_MS = 700;
const RULES = { failedUploadsMs: 1.2 * LATE_MS, droppedMs: 2_000, deletedTopicsMs: 2_000, listRows: 4, listEdge: 2 };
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
      lists: new ListReader({ store, prefix: this.#prefix, clock: machine, log: SILENT_LOG }),
      rules: RULES,
      intervalMs: INTERVAL_MS,
      partitions: () => [...partitions()].map((partition) => this.#viewOf(partition)),
    };
    const leave = (key: string) => this.#failed.push({ key, atMs: machine.monotonicMs(), isNeeded: () => false });
    new TierRemovals({ ...shared, takeRemains: () => this.#takeRemains() }).start();
    new ListWriter({ ...shared, log: SILENT_LOG, leave }).start();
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
      const tier = partition.tier.add(extent, partition.range, { term: partition.term, timeMs: -1 });
      if (partition.leader === broker && tier !== undefined) {
        partition.apply({}, machine.wallMs());
        partition.tier = partition.partition === 0 ? tier.release(to) : tier;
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
    const seen = (): { readonly tier: TierState; readonly term: number | undefined } => {
      if (partition.leader === broker) return partition;
      const { deposed } = partition;
      return deposed?.leader === broker ? deposed : { tier: TierState.NONE, term: undefined };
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
      get logStartOffset() {
        return partition.now.start;
      },
      get listableOffset() {
        return seen().tier.releasedOffset;
      },
      async relist(change) {
        if (partition.leader !== broker) return false;
        partition.apply({}, machine.wallMs());
        const tier = partition.tier.relist(change, partition.range, partition);
        partition.tier = tier ?? partition.tier;
        return tier !== undefined;
      },
      get extents() {
        return seen().tier.extents;
      },
      get dropped() {
        return seen().tier.dropped;
      },
      readBatches: () => Promise.reject(new Error('The model copies by itself')),
      addExtent: () => Promise.reject(new Error('The model copies by itself')),
      forgetDropped: async (extents) => {
        if (partition.leader !== broker) throw new Error('Another broker leads the partition');
        const nonces = new Set(extents.map(({ nonce }) => nonce));
        partition.apply({}, machine.wallMs());
        partition.tier = partition.tier.forgetThese(nonces);
      },
    };
    this.#views.set(partition, view);
    return view;
  }
}
