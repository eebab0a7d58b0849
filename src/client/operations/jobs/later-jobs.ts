/**
 * Finds the dead jobs of an ordered group that a later job of their key has overtaken, because a retry would undo it.
 * No index has the keys, so this reads each partition from its first such job on.
 */

import { checksumOf, hasCopy } from '../../../kafka-protocol/dead-letter-headers.ts';
import { contentChecksum } from '../../../kafka-protocol/jobs-api.ts';
import type { LogRecord } from '../../../kafka-protocol/records.ts';
import { runAtIn } from '../../../kafka-protocol/run-at-header.ts';
import { entryOf } from '../../../std/entry-of.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { requireOffsets } from '../../list-offsets.ts';
import { nameOf, type TopicPartition } from '../../topic-partition.ts';
import { type Letter, readWhole } from '../dead-letters/read-letters.ts';
import { askJobs, type JobGroup } from './ask-jobs.ts';
import { findDeadJobs } from './dead-jobs.ts';
import { placeName } from './job.ts';
import { type KeyedJob, keyText, MovedKeys } from './moved-keys.ts';

/** A job that is due sooner could start before the retry. */
const DUE_MARGIN_MS = 60_000;

export interface LaterJobsOptions {
  readonly client: KafkaClient;
  readonly jobGroup: JobGroup;
  readonly letterPartitions: readonly TopicPartition[];
  /** Otherwise a waiting job can start at any moment, and counts as if it had. */
  readonly isPaused: boolean;
  readonly signal: AbortSignal;
}

interface KeyHistory {
  /** The offset of the key's last job that may have run, or -1. */
  lastRun: number;
  /** One of its jobs has not started, so the later ones have not either. */
  isHeldUp: boolean;
}

interface Scan {
  readonly from: number;
  next: number;
  readonly byKey: Map<string, KeyHistory>;
  /** By the names of the dead jobs. */
  readonly byJob: Map<string, KeyHistory>;
}

export class LaterJobs {
  readonly #options: LaterJobsOptions;
  /** By the names of the partitions. */
  readonly #scans = new Map<string, Scan>();
  /** The names of the jobs that have died and not run again. They overtake nothing. */
  #dead: Set<string> | undefined;
  /** By the names of the dead jobs. What their own records say replaces what their letters do. */
  readonly #keyed = new Map<string, KeyedJob>();
  /** By topic. */
  readonly #moved = new Map<string, MovedKeys>();

  constructor(options: LaterJobsOptions) {
    this.#options = options;
  }

  async overtakenAmong(letters: readonly Letter[]): Promise<Set<Letter>> {
    const keyed = letters.filter((letter) => letter.key !== null || !hasCopy(letter));
    for (const ofPartition of Map.groupBy(keyed, ({ origin }) => nameOf(origin)).values())
      await this.#scan(ofPartition);
    const overtaken = new Set(keyed.filter((each) => (this.#historyOf(each)?.lastRun ?? -1) > each.origin.offset));
    for (const [topic, own] of Map.groupBy(keyed, ({ origin }) => origin.topic)) {
      const jobs = own.flatMap((letter) => {
        const job = this.#keyed.get(nameOfJob(letter));
        return job === undefined || overtaken.has(letter) ? [] : { ...job, letter };
      });
      for (const { letter } of await this.#movedKeysOf(topic).overtakenAmong(jobs)) overtaken.add(letter);
    }
    return overtaken;
  }

  didRetry(letter: Letter): void {
    const history = this.#historyOf(letter);
    if (history !== undefined) history.lastRun = Math.max(history.lastRun, letter.origin.offset);
    this.#dead?.delete(nameOfJob(letter));
  }

  #historyOf(letter: Letter): KeyHistory | undefined {
    return this.#scans.get(nameOf(letter.origin))?.byJob.get(nameOfJob(letter));
  }

  #movedKeysOf(topic: string): MovedKeys {
    const { client, signal } = this.#options;
    const mayHaveRun = async (source: TopicPartition, record: LogRecord): Promise<boolean> =>
      this.#deadNamesOf(source, record).length === 0 &&
      this.#mayHaveRun(source, record, { lastRun: -1, isHeldUp: false });
    return entryOf(this.#moved, topic, () => {
      const keys = Array.from(this.#keyed.values(), ({ key }) => keyText(key));
      return new MovedKeys({ client, topic, keys, signal, mayHaveRun });
    });
  }

  #deadNamesOf(source: TopicPartition, record: LogRecord): string[] {
    const place = placeName({ ...source, offset: record.offset });
    return [`${place} ${contentChecksum(record)}`, `${place} -1`].filter((name) => this.#dead!.has(name));
  }

  #noteKey(name: string, { partition }: TopicPartition, { key, timestamp }: LogRecord): void {
    if (key !== null) this.#keyed.set(name, { partition, key: Uint8Array.from(key), timestamp });
  }

  /** Continues the partition's scan to its end, or starts again if that has missed one of the letters' jobs. */
  async #scan(letters: readonly Letter[]): Promise<void> {
    const { client, signal } = this.#options;
    const { topic, partition } = letters[0]!.origin;
    const source = { topic, partition };
    this.#dead ??= await this.#findDead();
    const dead = this.#dead;
    const from = Math.min(...letters.map(({ origin }) => origin.offset));
    let scan = this.#scans.get(nameOf(source));
    if (scan === undefined || from < scan.from || letters.some((letter) => !dead.has(nameOfJob(letter))))
      scan = { from, next: from, byKey: new Map(), byJob: new Map() };
    this.#scans.set(nameOf(source), scan);
    for (const letter of letters) dead.add(nameOfJob(letter));
    // The second pass has only the jobs that were added during the first.
    for (let pass = 0; pass < 2; pass++) {
      const [to] = await requireOffsets(client, [source], 'latest');
      if (scan.next >= to!) return;
      for await (const { records } of readWhole(client, { ...source, from: scan.next, to: to! }, signal))
        for (const record of records) await this.#note(source, record, scan);
      scan.next = to!;
    }
  }

  async #note(source: TopicPartition, record: LogRecord, { byKey, byJob }: Scan): Promise<void> {
    if (record.key === null) return;
    const key = keyText(record.key);
    const names = this.#deadNamesOf(source, record);
    const history = byKey.get(key);
    if (names.length > 0) {
      byKey.set(key, history ?? { lastRun: -1, isHeldUp: false });
      for (const name of names) {
        byJob.set(name, byKey.get(key)!);
        this.#noteKey(name, source, record);
      }
    } else if (history !== undefined && (await this.#mayHaveRun(source, record, history))) {
      history.lastRun = record.offset;
    }
  }

  async #mayHaveRun(source: TopicPartition, { offset, headers }: LogRecord, history: KeyHistory): Promise<boolean> {
    const { client, jobGroup, isPaused } = this.#options;
    const runAtMs = runAtIn(headers);
    const soonMs = client.clock.wallMs() + DUE_MARGIN_MS;
    if (!isPaused && (runAtMs ?? 0) < soonMs) return true;
    if (history.isHeldUp) return false;
    const [job] = (await askJobs(client, source, { action: 'describe', groupId: jobGroup.group, offset })).jobs;
    if (job?.state === 'scheduled') return !isPaused && job.nextMs < soonMs;
    if (job?.state !== 'waiting' || !isPaused) return true;
    history.isHeldUp = runAtMs === undefined && job.rounds === 0;
    return false;
  }

  async #findDead(): Promise<Set<string>> {
    const { client, jobGroup, letterPartitions, signal } = this.#options;
    const names = new Set<string>();
    const search = { selection: {}, lookBack: 0, signal };
    for await (const { dead, handled } of findDeadJobs(client, jobGroup, letterPartitions, search)) {
      for (const { letter } of dead) {
        names.add(nameOfJob(letter));
        this.#noteKey(nameOfJob(letter), letter.origin, letter);
      }
      for (const [letter, how] of handled) if (how !== 'retried') names.add(nameOfJob(letter));
    }
    return names;
  }
}

/** It has the checksum, because another record may have taken over the offset. */
function nameOfJob(letter: Letter): string {
  return `${placeName(letter.origin)} ${checksumOf(letter)}`;
}
