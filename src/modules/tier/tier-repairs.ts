/**
 * Checks that the bucket still has each partition's tiered objects: before their local copies are deleted, at the start
 * of a term, and hourly. A missing object is uploaded again, under the same key, if this broker has its records.
 * Objects in lists have no local copies, and take turns, so that the work of a year's objects is spread over a day.
 */

import type { TierablePartition } from '../../broker/partition/tier/tierable-partition.ts';
import {
  objectBytes,
  parseTieredKey,
  type TierEntry,
  type TieredExtent,
  tieredFolder,
  tieredKey,
} from '../../broker/partition/tier/tiered-extent.ts';
import { crc32c } from '../../std/crc32c.ts';
import type { Environment } from '../../std/environment.ts';
import { rangeAt } from '../../std/extent-bounds.ts';
import type { Log } from '../../std/log.ts';
import { type ObjectStore, ObjectStoreError } from '../../std/object-store.ts';
import type { Pace } from '../../std/pace.ts';
import type { BucketProblems } from './bucket-problems.ts';
import { findAbsent } from './find-absent.ts';
import type { ListReader } from './list-reader.ts';
import { PeriodicTask } from './periodic-task.ts';
import { readExtent } from './read-extent.ts';
import type { TierRules } from './tier-rules.ts';

export interface TierRepairsOptions {
  readonly store: ObjectStore;
  readonly prefix: string;
  readonly environment: Pick<Environment, 'clock' | 'timers'>;
  readonly rules: Pick<TierRules, 'auditMs' | 'auditTurns' | 'indexIntervalBytes'>;
  readonly pace: Pace;
  readonly lists: ListReader;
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
  /** The offset after the last record that is lost with it. */
  readonly next: number;
  /** It is a list that could not be rebuilt. */
  readonly isList?: true | undefined;
}

interface Audit {
  readonly term: number;
  readonly turn: number;
  readonly missing: TierEntry | undefined;
}

export class TierRepairs {
  readonly #options: TierRepairsOptions;
  readonly #task: PeriodicTask;
  readonly #audits = new WeakMap<TierablePartition, Audit>();
  /** An offset at which a consumer met a missing or corrupt object. */
  readonly #suspects = new WeakMap<TierablePartition, number>();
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
        next: (missing.isList && this.#options.lists.survivorsOf(each, missing)[0]?.base) ?? missing.next,
        isList: missing.isList,
      };
    });
  }

  /** Has the next check include an object that a read has failed on. */
  suspect(key: string): void {
    const partition = [...this.#options.partitions()].find((each) => key.includes(tieredFolder(each)));
    const base = parseTieredKey(key)?.base;
    if (partition !== undefined && base !== undefined) this.#suspects.set(partition, base);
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
    const { partitions, lists } = this.#options;
    for (const partition of [...partitions()].filter(({ extents }) => extents.length > 0)) {
      const last = this.#audits.get(partition);
      const isSound = last !== undefined && last.term === partition.ledTerm && last.missing === undefined;
      const isSuspect =
        this.#suspects.has(partition) ||
        partition.extents.some((each) => each.isList && lists.hasFailed(partition, each));
      if (isSound && !isSuspect && last.turn === this.#turnOf(partition)) continue;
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
    const { problems, log } = this.#options;
    const { ledTerm: term, topic } = partition;
    if (term === undefined) return;
    const turn = this.#turnOf(partition);
    const before = this.#audits.get(partition)?.missing;
    const { absent, hasFoundAny: isKnownPlace } = await findAbsent(
      this.#options,
      partition,
      this.#dueIn(partition, turn),
      before !== undefined,
    );
    problems.succeeded('check');
    // A broker with the wrong remote.storage.url finds nothing, and must not start a second copy of the log there.
    const mayUpload = absent.length > 0 && (isKnownPlace || (await this.#options.wasTakenOver()));
    let missing: TierEntry | undefined;
    for (const { entry, exists } of absent) {
      const isUploaded = mayUpload && !exists && !entry.isList && (await this.#uploadAgain(partition, entry));
      if (!isUploaded && isNamed(partition, entry)) missing = entry;
    }
    this.#audits.set(partition, { term, turn, missing });
    if (missing === undefined || missing.nonce === before?.nonce) return;
    log.error(
      { topic, partition: partition.partition, object: this.#addressOf(partition, missing) },
      'A tiered object is missing and cannot be uploaded again. Local copies are kept; see flotilla doctor',
    );
  }

  /** Follows from the date, so a new leader goes on where the old one was. Partitions take their turns at different times. */
  #turnOf(partition: TierablePartition): number {
    const { environment, rules } = this.#options;
    const phase = crc32c(Buffer.from(tieredFolder(partition))) / 2 ** 32;
    return Math.floor(environment.clock.wallMs() / rules.auditMs + phase);
  }

  /** Only a leader that sees a turn begin checks its entries, so an election causes no burst of requests. */
  #dueIn(partition: TierablePartition, turn: number): (entry: TierEntry) => boolean {
    const { auditTurns } = this.#options.rules;
    const last = this.#audits.get(partition);
    const isNewTurn = last !== undefined && last.term === partition.ledTerm && last.turn !== turn;
    const suspects = [this.#suspects.get(partition) ?? -1, last?.missing?.base ?? -1];
    this.#suspects.delete(partition);
    return ({ base, next }) =>
      suspects.some((offset) => base <= offset && offset < next) ||
      (isNewTurn && (turn + crc32c(Buffer.from(`${base}`))) % auditTurns === 0);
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

  #addressOf(partition: TierablePartition, extent: TierEntry): string {
    const { store, prefix } = this.#options;
    return `${store.location}/${prefix}${tieredKey(partition, extent)}`;
  }
}

function isNamed({ extents, logStartOffset }: TierablePartition, { base, next, nonce, isList }: TierEntry): boolean {
  const entry = rangeAt(extents, base);
  return entry?.isList && !isList ? next > logStartOffset : entry?.nonce === nonce;
}
