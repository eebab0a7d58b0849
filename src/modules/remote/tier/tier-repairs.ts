/**
 * Checks that the bucket still has each partition's tiered objects: before their local copies are deleted, at the start
 * of a term, and hourly. A missing object is uploaded again, under the same key, if this broker has its records.
 */

import type { TierablePartition } from '../../../broker/partition/tier/tierable-partition.ts';
import {
  parseTieredKey,
  type TieredExtent,
  tieredFolder,
  tieredKey,
} from '../../../broker/partition/tier/tiered-extent.ts';
import type { Environment } from '../../../std/environment.ts';
import { listPages } from '../../../std/list-pages.ts';
import type { Log } from '../../../std/log.ts';
import { type ObjectStore, ObjectStoreError } from '../../../std/object-store.ts';
import type { Pace } from '../../../std/pace.ts';
import type { BucketProblems } from './bucket-problems.ts';
import { PeriodicTask } from './periodic-task.ts';
import { readExtent } from './read-extent.ts';
import type { TierRules } from './tier-rules.ts';

export interface TierRepairsOptions {
  readonly store: ObjectStore;
  readonly prefix: string;
  readonly environment: Pick<Environment, 'clock' | 'timers'>;
  readonly rules: Pick<TierRules, 'auditMs' | 'indexIntervalBytes'>;
  readonly pace: Pace;
  readonly problems: BucketProblems;
  readonly log: Log;
  /** remote.log.manager.task.interval.ms */
  readonly intervalMs: number;
  partitions(): Iterable<TierablePartition>;
  /** Whether another cluster once owned this folder, and so may have emptied it. */
  wasTakenOver(): Promise<boolean>;
  /** Whether another broker finds this key in its store. Undefined if no other broker is running. */
  othersFind(key: string): Promise<boolean | undefined>;
}

/** The last object of a partition that is missing and cannot be uploaded again. */
export interface MissingObject {
  readonly topic: string;
  readonly partition: number;
  readonly address: string;
  /** The offset after its last record. */
  readonly next: number;
}

interface Audit {
  readonly term: number;
  readonly atMs: number;
  readonly missing: TieredExtent | undefined;
}

export class TierRepairs {
  readonly #options: TierRepairsOptions;
  readonly #task: PeriodicTask;
  readonly #audits = new WeakMap<TierablePartition, Audit>();
  /** One check runs at a time, which also bounds the memory of uploads. */
  #tail: Promise<unknown> = Promise.resolve();
  #isShared = false;

  constructor(options: TierRepairsOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(options.environment.timers, options.intervalMs, () => this.#auditAll());
  }

  start(): void {
    this.#task.start();
  }

  stop(): void {
    this.#task.stop();
  }

  missingObjects(): MissingObject[] {
    return [...this.#options.partitions()].flatMap((each) => {
      const { term, missing } = this.#audits.get(each) ?? {};
      if (missing === undefined || term !== each.ledTerm || !isNamed(each, missing)) return [];
      return {
        topic: each.topic,
        partition: each.partition,
        address: this.#addressOf(each, missing),
        next: missing.next,
      };
    });
  }

  /** Returns the offset up to which the bucket has these consecutive extents, or 0 if unknown. */
  async confirm(partition: TierablePartition, extents: readonly TieredExtent[]): Promise<number> {
    const { store, prefix } = this.#options;
    let confirmed = 0;
    await this.#inTurn(partition, async () => {
      for (const extent of extents) {
        if ((await store.sizeOf(prefix + tieredKey(partition, extent))) !== objectBytes(extent)) {
          return this.#audit(partition);
        }
        if (!this.#isShared && !(await this.#checkShared(partition, extent))) return;
        confirmed = extent.next;
      }
    });
    return confirmed;
  }

  /** A mount point that is not mounted yet accepts objects too, and the mount hides them later. */
  async #checkShared(partition: TierablePartition, extent: TieredExtent): Promise<boolean> {
    const { othersFind, prefix, problems } = this.#options;
    const isFound = await othersFind(prefix + tieredKey(partition, extent));
    this.#isShared = isFound === true;
    const message = `No other broker can find ${this.#addressOf(partition, extent)}`;
    if (isFound === false) problems.failed('share', new ObjectStoreError('refused', message));
    else problems.succeeded('share');
    return isFound !== false;
  }

  async #auditAll(): Promise<void> {
    const { environment, rules, partitions } = this.#options;
    for (const partition of [...partitions()].filter(({ extents }) => extents.length > 0)) {
      const last = this.#audits.get(partition);
      const isSound = last !== undefined && last.term === partition.ledTerm && last.missing === undefined;
      if (isSound && environment.clock.monotonicMs() < last.atMs + rules.auditMs) continue;
      await this.#inTurn(partition, () => this.#audit(partition));
    }
  }

  /** Never rejects: the next check retries. */
  #inTurn(partition: TierablePartition, check: () => Promise<void>): Promise<unknown> {
    const { problems, log } = this.#options;
    this.#tail = this.#tail
      .then(() => (this.#task.isStopped || partition.ledTerm === undefined ? undefined : check()))
      .catch((error: unknown) => {
        if (error instanceof ObjectStoreError) problems.failed('check', error);
        else log.debug({ topic: partition.topic, error: String(error) }, 'Failed to check tiered objects');
      });
    return this.#tail;
  }

  async #audit(partition: TierablePartition): Promise<void> {
    const { environment, problems, log } = this.#options;
    const { extents, ledTerm: term, topic } = partition;
    const [first] = extents;
    if (term === undefined || first === undefined) return;
    const found = await this.#listFrom(partition, first);
    problems.succeeded('check');
    const absent = extents.filter((extent) => found.get(extent.nonce)?.sizeBytes !== objectBytes(extent));
    // A broker with the wrong remote.storage.url finds nothing, and must not start a second copy of the log there.
    const isKnownPlace = found.has(first.nonce) || [...found.values()].some(({ base }) => base > first.base);
    const mayUpload = absent.length > 0 && (isKnownPlace || (await this.#options.wasTakenOver()));
    let missing: TieredExtent | undefined;
    for (const extent of absent) {
      const isUploaded = mayUpload && !found.has(extent.nonce) && (await this.#uploadAgain(partition, extent));
      if (!isUploaded && isNamed(partition, extent)) missing = extent;
    }
    const before = this.#audits.get(partition)?.missing;
    this.#audits.set(partition, { term, atMs: environment.clock.monotonicMs(), missing });
    if (missing === undefined || missing.nonce === before?.nonce) return;
    log.error(
      { topic, partition: partition.partition, object: this.#addressOf(partition, missing) },
      'A tiered object is missing and cannot be uploaded again. Local copies are kept; see flotilla doctor',
    );
  }

  /** The objects that begin at or after an extent, by nonce. */
  async #listFrom(
    partition: TierablePartition,
    { base }: TieredExtent,
  ): Promise<ReadonlyMap<string, { readonly base: number; readonly sizeBytes: number }>> {
    const { store, prefix } = this.#options;
    const found = new Map<string, { base: number; sizeBytes: number }>();
    const after = prefix + tieredKey(partition, { base, term: 0, nonce: '' });
    for await (const objects of listPages(store, prefix + tieredFolder(partition), after)) {
      for (const { key, sizeBytes } of objects) {
        const extent = parseTieredKey(key);
        if (extent !== undefined) found.set(extent.nonce, { base: extent.base, sizeBytes });
      }
    }
    return found;
  }

  async #uploadAgain(partition: TierablePartition, extent: TieredExtent): Promise<boolean> {
    const { store, prefix, rules, pace, log } = this.#options;
    if (extent.base < partition.localStartOffset) return false;
    const range = { from: extent.base, to: extent.next };
    const records = await readExtent(partition, range, { ...rules, objectBytes: Number.POSITIVE_INFINITY });
    if (records?.extent.checksum !== extent.checksum || records.sizeBytes !== objectBytes(extent)) return false;
    await pace.take(records.sizeBytes);
    const key = prefix + tieredKey(partition, extent);
    await store.create(key, records.content);
    if ((await store.sizeOf(key)) !== records.sizeBytes) return false;
    log.warn(
      { topic: partition.topic, partition: partition.partition, object: this.#addressOf(partition, extent) },
      'A tiered object was missing and has been uploaded again. Find out what deletes objects in the bucket',
    );
    return true;
  }

  #addressOf(partition: TierablePartition, extent: TieredExtent): string {
    const { store, prefix } = this.#options;
    return `${store.location}/${prefix}${tieredKey(partition, extent)}`;
  }
}

function objectBytes({ sizeBytes, indexBytes }: TieredExtent): number {
  return sizeBytes + indexBytes;
}

function isNamed({ extents }: TierablePartition, { nonce }: TieredExtent): boolean {
  return extents.some((extent) => extent.nonce === nonce);
}
