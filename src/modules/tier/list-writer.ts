/**
 * Moves the released extents of the partitions that this broker leads into lists, and takes the oldest ones out again
 * when the log start reaches them. Each step is an upload and a command, so any leader can go on from the state alone.
 */
import { NONCE_BYTES } from '../../broker/partition/tier/extent-row.ts';
import type { TierablePartition } from '../../broker/partition/tier/tierable-partition.ts';
import {
  type ExtentList,
  type HeldEntry,
  type HeldExtent,
  tieredKey,
} from '../../broker/partition/tier/tiered-extent.ts';
import type { Environment } from '../../std/environment.ts';
import { toHex } from '../../std/hex.ts';
import type { Log } from '../../std/log.ts';
import { type ObjectStore, ObjectStoreError } from '../../std/object-store.ts';
import { createList } from '../bucket/create-list.ts';
import { headLength, type ListRules, planLists } from '../bucket/plan-lists.ts';
import type { BucketProblems } from './bucket-problems.ts';
import type { ListReader } from './list-reader.ts';
import { PeriodicTask } from './periodic-task.ts';
import { encodeTieredList } from './tiered-list.ts';

export interface ListWriterOptions {
  readonly store: ObjectStore;
  readonly prefix: string;
  readonly environment: Pick<Environment, 'timers' | 'random'>;
  readonly rules: ListRules;
  readonly lists: ListReader;
  readonly problems: BucketProblems;
  readonly log: Log;
  /** remote.log.manager.task.interval.ms */
  readonly intervalMs: number;
  partitions(): Iterable<TierablePartition>;
  /** Reports an upload that no state will refer to. */
  leave(key: string): void;
}

export class ListWriter {
  readonly #options: ListWriterOptions;
  readonly #task: PeriodicTask;

  constructor(options: ListWriterOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(options.environment.timers, options.intervalMs, () => this.#work());
  }

  start(): void {
    this.#task.start();
  }

  stop(): void {
    this.#task.stop();
  }

  async #work(): Promise<void> {
    const { partitions, problems, log } = this.#options;
    for (const partition of [...partitions()].filter(({ listableOffset }) => listableOffset > 0)) {
      try {
        while (!this.#task.isStopped && (await this.#step(partition))) problems.succeeded('list');
      } catch (error) {
        if (error instanceof ObjectStoreError) problems.failed('list', error);
        else log.debug({ topic: partition.topic, error: String(error) }, 'Failed to list tiered objects');
      }
    }
  }

  /** Returns whether the state has changed. */
  async #step(partition: TierablePartition): Promise<boolean> {
    const { lists, rules } = this.#options;
    const { extents, ledTerm: term, logStartOffset, listableOffset } = partition;
    const [first] = extents;
    if (term === undefined || first === undefined) return false;
    const opened = first.isList ? await this.#open(partition, first) : undefined;
    if (opened !== undefined) return partition.relist({ replaced: [first.nonce], entries: opened }, term);
    const head = headLength(
      extents.findIndex(({ isList }) => isList),
      logStartOffset,
      rules,
    );
    // The backup continues from one of the last extents.
    const tail = extents.length - rules.listEdge;
    const rows = extents.map((entry, at) => {
      if (at < head || at >= tail || entry.next > listableOffset) return undefined;
      if (!entry.isList) return 1;
      return lists.hasFailed(partition, entry) ? undefined : entry.count;
    });
    const [group] = planLists(rows, rules);
    return group !== undefined && this.#write(partition, term, extents.slice(group.from, group.to));
  }

  /** A list that cannot be rebuilt gives way to its survivors, once the log start has passed the lost objects. */
  async #open(partition: TierablePartition, list: ExtentList): Promise<readonly HeldExtent[] | undefined> {
    const { lists } = this.#options;
    const extents = (await lists.check(partition, list)) ?? lists.survivorsOf(partition, list);
    return extents.length > 0 && extents[0]!.base <= partition.logStartOffset ? extents : undefined;
  }

  async #write(partition: TierablePartition, term: number, entries: readonly HeldEntry[]): Promise<boolean> {
    const { store, prefix, environment, lists, leave } = this.#options;
    const extents: HeldExtent[] = [];
    for (const entry of entries) {
      const listed = entry.isList ? await lists.check(partition, entry) : [entry];
      if (listed === undefined) return false;
      extents.push(...listed);
    }
    // A broker with the wrong remote.storage.url must not put the list where no other broker finds it.
    const newest = partition.extents.at(-1);
    if (newest === undefined || (await store.sizeOf(prefix + tieredKey(partition, newest))) === undefined) return false;
    const nonce = toHex(environment.random.bytes(NONCE_BYTES));
    const { list, bytes } = encodeTieredList(partition, { term, nonce }, extents);
    const key = prefix + tieredKey(partition, list);
    if (partition.ledTerm !== term) return false;
    await createList(store, key, bytes).catch((error: unknown) => {
      leave(key);
      throw error;
    });
    // If this rejects, the outcome is unknown and the object must stay. A later leader's orphan search decides.
    const isNeeded = await partition.relist({ replaced: entries.map((entry) => entry.nonce), entries: [list] }, term);
    if (!isNeeded) leave(key);
    return isNeeded;
  }
}
