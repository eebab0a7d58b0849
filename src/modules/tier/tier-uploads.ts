/**
 * Uploads the records of partitions that this broker leads: closed segments, and full objects' worth of the active
 * segment. So the backup needs its own copies only of the newest records, however large segments are. Partitions upload
 * concurrently, each one object at a time.
 *
 * An object is uploaded, verified, and then added to the partition's state. A failure in between leaves an unused
 * object but never a gap, because the leader uploads again whatever the state lacks.
 */

import { NONCE_BYTES } from '../../broker/partition/tier/extent-row.ts';
import type { TierablePartition } from '../../broker/partition/tier/tierable-partition.ts';
import { tieredKey } from '../../broker/partition/tier/tiered-extent.ts';
import type { Environment, TimerHandle } from '../../std/environment.ts';
import { toHex } from '../../std/hex.ts';
import type { Log } from '../../std/log.ts';
import { type ObjectStore, ObjectStoreError } from '../../std/object-store.ts';
import type { Pace } from '../../std/pace.ts';
import { probeObjectStore } from '../../std/probe-object-store.ts';
import { budgetsOf } from '../../std/work-budgets.ts';
import type { BucketProblems } from './bucket-problems.ts';
import { readExtent } from './read-extent.ts';
import type { TierRules } from './tier-rules.ts';

export interface TierUploadsOptions {
  readonly store: ObjectStore;
  readonly prefix: string;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random' | 'budgets'>;
  readonly rules: TierRules;
  /** Shared by all uploads of this broker. */
  readonly pace: Pace;
  readonly problems: BucketProblems;
  readonly log: Log;
  /** remote.log.manager.task.interval.ms */
  readonly intervalMs: number;
  partitions(): Iterable<TierablePartition>;
}

/** Concurrent partitions. {@link TierUploads.limitBytes} allows fewer if their objects are large. */
const COPIES_MAX = 8;
const PAUSE_MS_MIN = 1_000;
const PAUSE_MS_MAX = 60_000;
/** Further failed uploads are left to the next leader's orphan search. */
const FAILED_MAX = 10_000;

/** Its object may exist already or appear later. */
interface FailedUpload {
  readonly key: string;
  readonly atMs: number;
  /** Whether the partition's state has come to refer to the object after all. */
  isNamed(): boolean;
}

export class TierUploads {
  readonly #options: TierUploadsOptions;
  readonly #queue = new Set<TierablePartition>();
  readonly #busy = new Set<TierablePartition>();
  #failed: FailedUpload[] = [];
  /** Cached results of {@link #findsEarlier}. */
  readonly #findings = new WeakMap<TierablePartition, { readonly term: number; readonly isThere: boolean }>();
  #probe: Promise<void> | undefined;
  #usedBytes = 0;
  #pauseMs = 0;
  #isPaused = false;
  #timer: TimerHandle | undefined;

  constructor(options: TierUploadsOptions) {
    this.#options = options;
  }

  /** Memory reserved by uploads in progress. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** One object is read while another one is sent. */
  get limitBytes(): number {
    return 2 * this.#options.rules.objectBytes;
  }

  start(): void {
    this.#timer = this.#options.environment.timers.after(this.#options.intervalMs, () => this.start());
    this.#poll();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#queue.clear();
  }

  /** Returns the keys of failed uploads that can be deleted, each once. */
  takeRemains(): string[] {
    const { environment, rules } = this.#options;
    const untilMs = environment.clock.monotonicMs() - rules.failedUploadsMs;
    const isOver = ({ atMs }: FailedUpload): boolean => atMs <= untilMs;
    const remains = this.#failed.filter(isOver);
    if (remains.length > 0) this.#failed = this.#failed.filter((upload) => !isOver(upload));
    return remains.filter(({ isNamed }) => !isNamed()).map(({ key }) => key);
  }

  #poll(): void {
    for (const partition of this.#options.partitions()) {
      if (!this.#busy.has(partition) && this.#hasWork(partition)) this.#queue.add(partition);
    }
    this.#copyNext();
  }

  #hasWork(partition: TierablePartition): boolean {
    return partition.ledTerm !== undefined && partition.untiered(this.#options.rules.objectBytes) !== undefined;
  }

  #copyNext(): void {
    for (const partition of this.#queue) {
      if (this.#isPaused || this.#busy.size >= COPIES_MAX) return;
      const { objectBytes } = this.#options.rules;
      const wantedBytes = Math.min(objectBytes, partition.untiered(objectBytes)?.sizeBytes ?? 0);
      if (this.#usedBytes > 0 && this.#usedBytes + wantedBytes > this.limitBytes) return;
      this.#queue.delete(partition);
      this.#busy.add(partition);
      this.#usedBytes += wantedBytes;
      void this.#copy(partition)
        .catch((error: unknown) => this.#copyFailed(partition, error))
        .then((isDone) => {
          this.#usedBytes -= wantedBytes;
          this.#busy.delete(partition);
          // Not earlier: a partition that is both queued and busy would upload the same records twice.
          if (isDone && this.#hasWork(partition)) this.#queue.add(partition);
          this.#copyNext();
        });
    }
  }

  /** Returns false if the partition must wait for the next interval. */
  async #copy(partition: TierablePartition): Promise<boolean> {
    const { store, environment, rules, pace, problems, prefix } = this.#options;
    const { ledTerm: term } = partition;
    const untiered = partition.untiered(rules.objectBytes);
    if (term === undefined || untiered === undefined) return false;
    await this.#probeStore();
    if (!(await this.#findsEarlier(partition, term))) return false;
    const records = await readExtent(partition, untiered, rules);
    if (records === undefined) return partition.untiered(rules.objectBytes)?.from !== untiered.from;
    if (records.extent.next < untiered.to) budgetsOf(environment).filled('tieredObject');
    await pace.take(records.sizeBytes);
    if (partition.ledTerm !== term) return false;
    const extent = { ...records.extent, term, nonce: toHex(environment.random.bytes(NONCE_BYTES)) };
    const key = prefix + tieredKey(partition, extent);
    const isNamed = (): boolean => partition.extents.some(({ nonce }) => nonce === extent.nonce);
    try {
      // The key is unique, so 'exists' means that one of the store's own retries succeeded.
      await store.create(key, records.content);
      await this.#confirm(key, records.sizeBytes);
    } catch (error) {
      this.leave(key, isNamed);
      throw error;
    }
    this.#pauseMs = 0;
    problems.succeeded('copy');
    // If this rejects, the outcome is unknown and the object must stay. A later leader's orphan search decides.
    const isNeeded = await partition.addExtent(extent);
    if (!isNeeded) this.leave(key, isNamed);
    return isNeeded;
  }

  /** A success is cached. After a failure, the next upload probes again. */
  #probeStore(): Promise<void> {
    const { store, prefix, environment } = this.#options;
    const onLeft = (key: string): void => this.leave(key);
    this.#probe ??= probeObjectStore(store, { prefix, random: environment.random, onLeft }).catch((error: unknown) => {
      this.#probe = undefined;
      throw error;
    });
    return this.#probe;
  }

  /** The object may become the only copy of its records, so the response to the upload is not enough. */
  async #confirm(key: string, sizeBytes: number): Promise<void> {
    const { store } = this.#options;
    const found = await store.sizeOf(key);
    if (found === sizeBytes) return;
    const has = found === undefined ? 'does not have it' : `has ${found} of its ${sizeBytes} bytes`;
    throw new ObjectStoreError('refused', `The object store accepted ${store.location}/${key}, but ${has}`);
  }

  /**
   * Whether this broker's store has the partition's newest object. A broker with a different location must not upload,
   * or the log would be split between two locations and no broker could read all of it.
   */
  async #findsEarlier(partition: TierablePartition, term: number): Promise<boolean> {
    const { store, prefix, log } = this.#options;
    const newest = partition.extents.at(-1);
    const known = this.#findings.get(partition);
    if (newest === undefined || (known?.term === term && known.isThere)) return true;
    const object = prefix + tieredKey(partition, newest);
    const isThere = (await store.sizeOf(object)) !== undefined || partition.extents.at(-1)?.nonce !== newest.nonce;
    this.#findings.set(partition, { term, isThere });
    if (!isThere && known?.term !== term) {
      log.error(
        { topic: partition.topic, partition: partition.partition, object: `${store.location}/${object}` },
        'A tiered object is not in the bucket, so uploads of its partition have stopped. All brokers need the same remote.storage.url, and a folder must be shared',
      );
    }
    return isThere;
  }

  /** Notes an object for {@link takeRemains}. */
  leave(key: string, isNamed = (): boolean => false): void {
    if (this.#failed.length >= FAILED_MAX) return;
    this.#failed.push({ key, isNamed, atMs: this.#options.environment.clock.monotonicMs() });
  }

  #copyFailed({ topic, partition }: TierablePartition, error: unknown): void {
    const { environment, problems, log } = this.#options;
    if (!(error instanceof ObjectStoreError)) {
      // Only this partition is affected. It is retried at the next interval.
      log.debug({ topic, partition, error: String(error) }, 'Failed to upload tiered records');
      return;
    }
    problems.failed('copy', error);
    if (this.#isPaused) return;
    this.#isPaused = true;
    this.#pauseMs = Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, 2 * this.#pauseMs));
    environment.timers.after(this.#pauseMs * (0.5 + environment.random.next() / 2), () => {
      this.#isPaused = false;
      if (this.#timer !== undefined) this.#poll();
    });
  }
}
