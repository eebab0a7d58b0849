/** Logs a bucket problem when it starts, periodically, and when it ends, once for all affected partitions. */

import type { PartitionDamageError } from '../../broker/partition/log/partition-damage-error.ts';
import { parseTieredKey } from '../../broker/partition/tier/tiered-extent.ts';
import type { Clock } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { ObjectStoreError, ObjectStoreErrorKind } from '../../std/object-store.ts';
import { storeAdvice } from '../../std/store-advice.ts';

export type BucketTask = 'copy' | 'check' | 'share' | 'fetch' | 'list' | 'delete';

interface Problem {
  readonly kind: ObjectStoreErrorKind | 'full';
  readonly sinceMs: number;
  readonly saidAtMs: number;
}

const REMINDER_MS = 600_000;
const DAMAGED_MAX = 1_000;
const TROUBLE: Readonly<Record<BucketTask, string>> = {
  copy: "Cannot upload tiered records to the bucket. They stay on the brokers' disks",
  check: "Cannot check tiered objects in the bucket. Their records stay on the brokers' disks",
  share:
    "Other brokers cannot find this broker's tiered objects, so the records stay on disk. All brokers need the same remote.storage.url, and a folder must be shared",
  fetch: 'Cannot read tiered records from the bucket. Their consumers are waiting',
  list: "Cannot write lists of tiered objects to the bucket. Until then, the objects take more of the brokers' memory",
  delete: 'Cannot delete unused tiered objects from the bucket. This only wastes space',
};
const END: Readonly<Record<BucketTask, string>> = {
  copy: 'Uploads of tiered records have resumed',
  check: 'Checks of tiered objects have resumed',
  share: "Other brokers can find this broker's tiered objects again",
  fetch: 'Reads of tiered records have resumed',
  list: 'Writing lists of tiered objects has resumed',
  delete: 'Deletion of unused tiered objects has resumed',
};

export class BucketProblems {
  /** Consumer reads that failed on a missing or corrupt object. */
  damagedReads = 0;
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #problems = new Map<BucketTask, Problem>();
  /** When each missing or corrupt object was last logged. */
  readonly #damaged = new Map<string, number>();
  /** The latest one of each partition. */
  readonly #failedReads = new Map<string, { readonly reason: string; readonly atMs: number }>();

  constructor(log: Log, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  /** How long a task has been failing, or 0. */
  ageMs(task: BucketTask): number {
    const problem = this.#problems.get(task);
    return problem === undefined ? 0 : this.#clock.monotonicMs() - problem.sinceMs;
  }

  /** The partitions in which consumers have lately failed at an object, each with the reason. */
  get unreadable(): ReadonlyMap<string, string> {
    const nowMs = this.#clock.monotonicMs();
    for (const [partition, { atMs }] of this.#failedReads)
      if (nowMs - atMs > REMINDER_MS) this.#failedReads.delete(partition);
    return new Map(Array.from(this.#failedReads, ([partition, { reason }]) => [partition, reason]));
  }

  get isFull(): boolean {
    return this.#problems.get('copy')?.kind === 'full';
  }

  failed(task: BucketTask, error: ObjectStoreError): void {
    const kind = error.isFull ? 'full' : error.kind;
    // These are retried and need no operator action.
    if ((task === 'delete' || task === 'check' || task === 'list') && kind === 'unavailable') return;
    const nowMs = this.#clock.monotonicMs();
    const known = this.#problems.get(task);
    if (known?.kind === kind && nowMs < known.saidAtMs + REMINDER_MS) return;
    this.#problems.set(task, { kind, sinceMs: known?.sinceMs ?? nowMs, saidAtMs: nowMs });
    const forMs = Math.round(this.ageMs(task));
    this.#log.warn({ error: error.message, forMs }, `${TROUBLE[task]}. ${storeAdvice(error)}`);
  }

  /** Reports that a consumer reached a missing or corrupt object. */
  foundDamage(partition: string, { path, message }: PartitionDamageError): void {
    this.damagedReads++;
    // A list is rebuilt, which has its own messages.
    if (parseTieredKey(path)?.isList) return;
    const nowMs = this.#clock.monotonicMs();
    this.#failedReads.set(partition, { reason: message, atMs: nowMs });
    if (nowMs < (this.#damaged.get(path) ?? Number.NEGATIVE_INFINITY) + REMINDER_MS) return;
    if (this.#damaged.size >= DAMAGED_MAX) this.#damaged.clear();
    this.#damaged.set(path, nowMs);
    this.#log.error(
      { partition, reason: message },
      'A tiered object is missing or corrupt, so consumers get an error at its records. Restore it from an older version or a copy of the bucket, and they resume automatically. Otherwise move their offsets past it',
    );
  }

  succeeded(task: BucketTask): void {
    if (this.#problems.delete(task)) this.#log.info({}, END[task]);
  }
}
