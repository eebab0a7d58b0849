/**
 * Deletes unused objects of the partitions that this broker leads: dropped extents that the backup no longer needs,
 * leftovers of failed uploads, and, once per term, orphans from earlier leaders.
 *
 * A partition accepts an extent only in the term of its upload, so a leader knows all valid extents of earlier terms.
 * It waits for their uploads to end before it looks for orphans. But a recovery or a rollback of all disks can lose
 * extents that the backup refers to. So orphans count as dropped at index 0, and wait for the backup too.
 */

import type { TierablePartition } from '../../broker/partition/tier/tierable-partition.ts';
import { type DroppedExtent, type TieredPartition, tieredKey } from '../../broker/partition/tier/tiered-extent.ts';
import type { Environment } from '../../std/environment.ts';
import { type ObjectStore, ObjectStoreError } from '../../std/object-store.ts';
import type { BackupNeeds, DroppedObject, NeedsNow } from './backup-needs.ts';
import type { BucketProblems } from './bucket-problems.ts';
import { findOrphans } from './find-orphans.ts';
import type { ListReader } from './list-reader.ts';
import { PeriodicTask } from './periodic-task.ts';
import type { TierRules } from './tier-rules.ts';

export interface TierRemovalsOptions {
  readonly store: ObjectStore;
  readonly prefix: string;
  readonly environment: Pick<Environment, 'clock' | 'timers'>;
  readonly rules: Pick<TierRules, 'failedUploadsMs' | 'droppedMs'>;
  readonly needs: BackupNeeds;
  readonly lists: ListReader;
  readonly problems: BucketProblems;
  /** remote.log.manager.task.interval.ms */
  readonly intervalMs: number;
  partitions(): Iterable<TierablePartition>;
  /** Returns the keys of failed uploads. */
  takeRemains(): readonly string[];
}

/** The search for orphans from earlier leaders, once per term. */
interface Sweep {
  readonly term: number;
  atMs: number;
  isDone: boolean;
  /** Orphans that are not deleted yet. */
  lost: readonly DroppedExtent[];
}

const REMOVED_AT_ONCE = 1_000;
/** If deletes are denied, a partition with more unused objects forgets them. The next leader finds them as orphans. */
const DROPPED_MAX = 1_000;

export class TierRemovals {
  readonly #options: TierRemovalsOptions;
  readonly #task: PeriodicTask;
  readonly #sweeps = new WeakMap<TierablePartition, Sweep>();
  /** Keys of failed uploads. Kept until deleted, because the orphan search skips the current term. */
  #remains: readonly string[] = [];
  #lookedAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: TierRemovalsOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(options.environment.timers, options.intervalMs, () =>
      this.#work().catch((error: unknown) => {
        if (error instanceof ObjectStoreError) options.problems.failed('delete', error);
      }),
    );
  }

  start(): void {
    this.#task.start();
  }

  stop(): void {
    this.#task.stop();
  }

  /** Dropped objects come first, because the orphan search takes long after a failover. */
  async #work(): Promise<void> {
    const partitions = [...this.#options.partitions()].filter(({ ledTerm }) => ledTerm !== undefined);
    await this.#removeDropped(partitions.filter((each) => each.dropped.length + this.#lostOf(each).length > 0));
    this.#remains = [...this.#remains, ...this.#options.takeRemains()];
    await this.#remove(this.#remains);
    this.#remains = [];
    for (const partition of partitions) {
      if (this.#task.isStopped) return;
      await this.#sweep(partition);
    }
  }

  async #removeDropped(partitions: readonly TierablePartition[]): Promise<void> {
    const { environment, rules, needs, problems } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    if (partitions.length === 0 || nowMs < this.#lookedAtMs + rules.droppedMs) return;
    const candidates = partitions.map((partition) => ({
      partition,
      led: { topicId: partition.topicId, partition: partition.partition, term: partition.ledTerm! },
      dropped: [...this.#lostOf(partition), ...partition.dropped],
    }));
    const now = await needs.look();
    for (const { partition, led, dropped } of candidates) {
      if (this.#task.isStopped) return;
      const unneeded = await now.unneeded(led, withKeys(partition, dropped));
      try {
        await this.#removeUnneeded(
          partition,
          unneeded.filter(({ whole }) => whole === undefined),
        );
        for (const list of unneeded.filter(({ whole }) => whole !== undefined)) {
          if (await this.#removeListed(led, list, now)) await this.#removeUnneeded(partition, [list]);
        }
      } catch (error) {
        if (!(error instanceof ObjectStoreError) || error.kind !== 'denied') throw error;
        problems.failed('delete', error);
        if (unneeded.length > DROPPED_MAX) await this.#forget(partition, unneeded);
      }
    }
    this.#lookedAtMs = nowMs;
  }

  /** Returns whether the list itself can go. If it cannot be read, its extents are left to the search for orphans. */
  async #removeListed(
    led: Parameters<NeedsNow['unneeded']>[0],
    { whole, index }: DroppedObject,
    now: NeedsNow,
  ): Promise<boolean> {
    const { lists, prefix } = this.#options;
    const listed = withKeys(
      led,
      ((await lists.read(led, whole!)) ?? []).map((extent) => ({ ...extent, index })),
    );
    const unneeded = await now.unneeded(led, listed);
    await this.#remove(unneeded.map(({ key }) => prefix + key));
    return unneeded.length === listed.length;
  }

  #lostOf(partition: TierablePartition): readonly DroppedExtent[] {
    const sweep = this.#sweeps.get(partition);
    return sweep !== undefined && sweep.term === partition.ledTerm ? sweep.lost : [];
  }

  async #removeUnneeded(partition: TierablePartition, dropped: readonly DroppedObject[]): Promise<void> {
    for (let at = 0; at < dropped.length; at += REMOVED_AT_ONCE) {
      const some = dropped.slice(at, at + REMOVED_AT_ONCE);
      await this.#remove(some.map(({ key }) => this.#options.prefix + key));
      await this.#forget(partition, some);
      if (partition.ledTerm === undefined) return;
    }
  }

  async #forget(partition: TierablePartition, dropped: readonly DroppedObject[]): Promise<void> {
    for (let at = 0; at < dropped.length; at += REMOVED_AT_ONCE) {
      const some = dropped.slice(at, at + REMOVED_AT_ONCE);
      // If this step is skipped or fails, the current leader repeats the deletion.
      if (partition.ledTerm === undefined) return;
      await partition.forgetDropped(some).catch(() => undefined);
      const sweep = this.#sweeps.get(partition);
      const gone = new Set(some.map(({ nonce }) => nonce));
      if (sweep !== undefined) sweep.lost = sweep.lost.filter(({ nonce }) => !gone.has(nonce));
    }
  }

  async #sweep(partition: TierablePartition): Promise<void> {
    const { ledTerm } = partition;
    if (ledTerm === undefined) return;
    const { environment, rules } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    let sweep = this.#sweeps.get(partition);
    if (sweep?.term !== ledTerm) {
      sweep = { term: ledTerm, atMs: nowMs + rules.failedUploadsMs, isDone: false, lost: [] };
      this.#sweeps.set(partition, sweep);
    }
    if (sweep.isDone || nowMs < sweep.atMs || !partition.mayHaveObjects) return;
    const { orphans, isComplete } = await findOrphans(this.#options, partition, ledTerm);
    sweep.lost = orphans.map((orphan) => ({ ...orphan, index: 0 }));
    sweep.isDone = isComplete;
    sweep.atMs = nowMs + rules.droppedMs;
  }

  async #remove(keys: readonly string[]): Promise<void> {
    if (keys.length === 0) return;
    await this.#options.store.remove(keys);
    this.#options.problems.succeeded('delete');
  }
}

function withKeys(partition: TieredPartition, dropped: readonly DroppedExtent[]): DroppedObject[] {
  return dropped.map((extent) => ({ ...extent, key: tieredKey(partition, extent) }));
}
