/** Says what is wrong with the bucket when it begins, now and then while it lasts, and when it is over: one line, whatever the number of partitions that suffer from it. */

import type { PartitionDamageError } from '../../../broker/partition/log/partition-damage-error.ts';
import type { Clock } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { ObjectStoreError, ObjectStoreErrorKind } from '../../../std/object-store.ts';
import { storeAdvice } from '../../../std/store-advice.ts';

export type BucketTask = 'copy' | 'check' | 'share' | 'fetch' | 'delete';

interface Problem {
  readonly kind: ObjectStoreErrorKind | 'full';
  readonly sinceMs: number;
  readonly saidAtMs: number;
}

const REMINDER_MS = 600_000;
/** Objects that are remembered as damaged. */
const DAMAGED_MAX = 1_000;
const TROUBLE: Readonly<Record<BucketTask, string>> = {
  copy: 'Records of tiered topics can not be copied to the bucket. They stay on the disks of the brokers',
  check: 'Objects of tiered topics cannot be checked in the bucket. Their records stay on the disks of the brokers',
  share:
    'Records of tiered topics stay on the disks, as other brokers do not find their objects. All need the same remote.storage.url, and a folder that they share',
  fetch: 'Records of tiered topics can not be read from the bucket. Their consumers wait',
  delete: 'Objects that no tiered topic needs any more can not be removed from the bucket. They only cost space',
};
const END: Readonly<Record<BucketTask, string>> = {
  copy: 'Records of tiered topics are copied to the bucket again',
  check: 'Objects of tiered topics are checked in the bucket again',
  share: 'Other brokers find the objects of tiered topics again',
  fetch: 'Records of tiered topics are read from the bucket again',
  delete: 'Objects that no tiered topic needs any more are removed from the bucket again',
};

export class BucketProblems {
  /** Reads of consumers that failed because an object is missing or damaged. */
  damagedReads = 0;
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #problems = new Map<BucketTask, Problem>();
  /** When it was last said of an object. */
  readonly #damaged = new Map<string, number>();

  constructor(log: Log, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  /** For how long a task has been impossible; 0 if it is not. */
  ageMs(task: BucketTask): number {
    const problem = this.#problems.get(task);
    return problem === undefined ? 0 : this.#clock.monotonicMs() - problem.sinceMs;
  }

  /** It has no room for what is copied. */
  get isFull(): boolean {
    return this.#problems.get('copy')?.kind === 'full';
  }

  failed(task: BucketTask, error: ObjectStoreError): void {
    const kind = error.isFull ? 'full' : error.kind;
    // Nobody has to do anything about it, and it is repeated.
    if ((task === 'delete' || task === 'check') && kind === 'unavailable') return;
    const nowMs = this.#clock.monotonicMs();
    const known = this.#problems.get(task);
    if (known?.kind === kind && nowMs < known.saidAtMs + REMINDER_MS) return;
    this.#problems.set(task, { kind, sinceMs: known?.sinceMs ?? nowMs, saidAtMs: nowMs });
    const forMs = Math.round(this.ageMs(task));
    this.#log.warn({ error: error.message, forMs }, `${TROUBLE[task]}. ${storeAdvice(error)}`);
  }

  /** A consumer needs what is not in the bucket as it was. `partition`: its name. */
  foundDamage(partition: string, { path, message }: PartitionDamageError): void {
    this.damagedReads++;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < (this.#damaged.get(path) ?? Number.NEGATIVE_INFINITY) + REMINDER_MS) return;
    if (this.#damaged.size >= DAMAGED_MAX) this.#damaged.clear();
    this.#damaged.set(path, nowMs);
    this.#log.error(
      { partition, reason: message },
      'An object of a tiered topic is missing or damaged, so consumers get an error at its records. Put it back from an older version or a copy of the bucket: they go on by themselves then. Otherwise have them begin behind it',
    );
  }

  wentWell(task: BucketTask): void {
    if (this.#problems.delete(task)) this.#log.info({}, END[task]);
  }
}
