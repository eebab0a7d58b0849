/**
 * Finds a group's dead jobs. They are its letters, without the duplicates and without those that are marked as
 * handled. The consumer group of `groups resend` counts too, for as long as it exists (adopt-resend-group.ts).
 */

import { limitedReason } from '../../../kafka-protocol/dead-letter-headers.ts';
import { JOB_EXCERPT_BYTES, JOBS_MAX, type MarkOutcome } from '../../../kafka-protocol/jobs-api.ts';
import { LatestFailures } from '../../../kafka-protocol/latest-failures.ts';
import type { LogRecord } from '../../../kafka-protocol/records.ts';
import { committedOffsets } from '../../admin/group-positions.ts';
import { resendGroupOf } from '../../admin/resend-group.ts';
import { shareSettings } from '../../admin/share-settings.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { requireOffsets } from '../../list-offsets.ts';
import { sizeOf } from '../../outgoing-record.ts';
import { unlessRejected } from '../../request-error.ts';
import { nameOf, partitionsOf, type TopicPartition } from '../../topic-partition.ts';
import { type Letter, letterHeader, letterOf, Payloads, readWhole } from '../dead-letters/read-letters.ts';
import type { JobGroup } from './ask-jobs.ts';
import { type Job, type Place, placeName } from './job.ts';
import { type DeadJobFilter, NO_REASON } from './job-filter.ts';
import { checkLetters, markLetters } from './mark-letters.ts';
import { idOf } from './read-job-record.ts';

const STEP_BYTES = 4 * 2 ** 20;

export interface Selection extends DeadJobFilter {
  /** With a `round`, a job that has died again since then does not match. */
  readonly jobs?: readonly (Place & { readonly round?: number | undefined })[] | undefined;
  /** That of one letter and its duplicates. */
  readonly identity?: string | undefined;
}

export interface Search {
  readonly selection: Selection;
  /** The letter to start at. */
  readonly from?: Place | undefined;
  /** The offset to stop at, for each partition. By default, it is where the partition ends at the start. */
  readonly ends?: readonly number[] | undefined;
  /** How many records before the first letter are read, to recognize its duplicates. */
  readonly lookBack: number;
  /** Also finds the letters that a resend has not finished, and those whose offsets have the marks of other jobs. */
  readonly isForResend?: boolean | undefined;
  readonly signal: AbortSignal;
}

export interface DeadJob {
  readonly job: Job;
  readonly letter: Letter;
}

/** What a part of the dead-letter topic has of the selection. */
export interface Found {
  readonly dead: readonly DeadJob[];
  /** The other letters, with their marks. */
  readonly handled: ReadonlyMap<Letter, MarkOutcome>;
  /** The letters that an interrupted resend has marked, but may not have sent. */
  readonly unsent: readonly Letter[];
  readonly duplicates: number;
  /** The letters whose marks cannot be checked, because their jobs' partitions are offline. */
  readonly offline: readonly Letter[];
  readonly next: Place;
}

/** Undefined if the group has no dead-letter topic. */
export async function letterPartitionsOf(client: KafkaClient, group: string): Promise<TopicPartition[] | undefined> {
  const { deadLetterTopic } = await shareSettings(client, group);
  return deadLetterTopic === null ? undefined : partitionsOf(client, deadLetterTopic);
}

/** It ends where the topic ended at its start, so a job that dies again does not go round in circles. */
export async function* findDeadJobs(
  client: KafkaClient,
  jobGroup: JobGroup,
  partitions: readonly TopicPartition[],
  search: Search,
): AsyncGenerator<Found> {
  const { from, lookBack, signal } = search;
  const ends = search.ends ?? (await requireOffsets(client, partitions, 'latest'));
  const committed = await committedOffsets(client, resendGroupOf(jobGroup.group));
  const finder = new Finder(client, jobGroup, search);
  for (const [at, each] of partitions.entries()) {
    const resentTo = committed.find((offset) => nameOf(offset) === nameOf(each))?.offset ?? 0;
    const first = Math.max(resentTo, from?.partition === each.partition ? from.offset : 0);
    const to = ends[at]!;
    if (each.partition < (from?.partition ?? 0) || first >= to) continue;
    for await (const { records } of readWhole(client, { ...each, from: Math.max(0, first - lookBack), to }, signal)) {
      for (const record of records) {
        finder.add(record, record.offset >= first);
        if (finder.isDue && record.offset >= first) yield await finder.take({ ...each, offset: record.offset + 1 });
      }
    }
    if (signal.aborted) return;
    yield await finder.take({ ...each, offset: to });
  }
}

/** Collects letters, so that their marks are checked together. */
class Finder {
  readonly #client: KafkaClient;
  readonly #group: string;
  readonly #selection: Selection;
  readonly #isForResend: boolean;
  /** Whether each of the group's partitions is offline. */
  readonly #sources: ReadonlyMap<string, boolean>;
  readonly #named: ReadonlyMap<string, number | undefined> | undefined;
  readonly #payloads: Payloads;
  readonly #seen = new Set<string>();
  #step = { letters: [] as Letter[], duplicates: 0, records: 0, bytes: 0 };

  constructor(client: KafkaClient, { group, positions }: JobGroup, { selection, isForResend = false }: Search) {
    this.#client = client;
    this.#group = group;
    this.#selection = selection;
    this.#isForResend = isForResend;
    this.#sources = new Map(positions.map((each) => [nameOf(each), each.isOffline]));
    this.#named = selection.jobs && new Map(selection.jobs.map((job) => [placeName(job), job.round]));
    this.#payloads = new Payloads(client);
  }

  get isDue(): boolean {
    return this.#step.records >= JOBS_MAX || this.#step.bytes >= STEP_BYTES;
  }

  add(record: LogRecord, isWanted: boolean): void {
    if (isWanted) this.#step.records++;
    if (isWanted) this.#step.bytes += sizeOf(record);
    const letter = letterOf(record, this.#group);
    if (letter === undefined || !this.#mayMatch(letter) || !this.#hasReason(letter, record)) return;
    if (isWanted && this.#seen.has(letter.identity)) this.#step.duplicates++;
    else if (isWanted) this.#step.letters.push(letter);
    this.#seen.add(letter.identity);
  }

  async take(next: Place): Promise<Found> {
    const { letters, duplicates } = this.#step;
    this.#step = { letters: [], duplicates: 0, records: 0, bytes: 0 };
    const offline = letters.filter(({ origin }) => this.#sources.get(nameOf(origin)));
    const online = letters.filter((letter) => !offline.includes(letter));
    const outcomes = await checkLetters(this.#client, this.#group, online);
    const handled = new Map([...outcomes].filter(([, outcome]) => outcome !== 'accepted'));
    if (this.#isForResend) await this.#dropDoubtful(handled);
    const dead: DeadJob[] = [];
    for (const letter of online.filter((each) => outcomes.has(each) && !handled.has(each))) {
      const payload = await this.#payloads.of(letter).catch(unlessRejected);
      if (this.#hasKey(payload) && this.#hasId(payload)) dead.push({ letter, job: deadJobOf(letter, payload, next) });
    }
    const unsent = online.filter((letter) => outcomes.get(letter) === 'resent');
    return { dead, handled, unsent, duplicates, offline, next };
  }

  /** A dry run compares the letters with their records, which a check does not. */
  async #dropDoubtful(handled: Map<Letter, MarkOutcome>): Promise<void> {
    const marking = { how: 'retried', isDryRun: true } as const;
    for (const [letter, outcome] of await markLetters(this.#client, this.#group, [...handled.keys()], marking))
      if (outcome === 'replaced' || outcome === 'resent') handled.delete(letter);
  }

  /** Any producer can write such headers, so a letter counts only for a partition that the group reads. */
  #mayMatch(letter: Letter): boolean {
    const { origin, round, key } = letter;
    const name = placeName(origin);
    const named = this.#named;
    if (!this.#sources.has(nameOf(origin)) || (key !== null && !this.#hasKey(letter))) return false;
    if ((this.#selection.identity ?? letter.identity) !== letter.identity) return false;
    return named === undefined || (named.has(name) && (named.get(name) ?? round) === round);
  }

  /** A letter without the worker's reason shows the broker's message, but the failures count it as having none. */
  #hasReason(letter: Letter, record: LogRecord): boolean {
    const { reason = '', reasonLike } = this.#selection;
    if (!(letter.reason ?? '').toLowerCase().includes(reason.toLowerCase())) return false;
    return (
      reasonLike === undefined || countAsOne(reasonLike, limitedReason(letterHeader(record, 'reason')) || NO_REASON)
    );
  }

  #hasId(record: LogRecord | undefined): boolean {
    const { id } = this.#selection;
    const found = idOf(record);
    return id === undefined || (found !== null && Buffer.from(id).equals(found));
  }

  #hasKey(record: LogRecord | undefined): boolean {
    const { key } = this.#selection;
    return key === undefined || (record?.key != null && Buffer.from(key).equals(record.key));
  }
}

function countAsOne(...reasons: readonly string[]): boolean {
  const failures = new LatestFailures(reasons.length);
  for (const reason of reasons) failures.add({ reason, attempts: 0, dead: 0, offset: 0, timeMs: 0 });
  return failures.all.length === 1;
}

function deadJobOf(letter: Letter, payload: LogRecord | undefined, { topic, partition }: TopicPartition): Job {
  const { origin, attempts, round, timestamp, reason, offset } = letter;
  const cut = (bytes: Uint8Array | null | undefined): Uint8Array | null =>
    bytes ? Buffer.from(bytes.subarray(0, JOB_EXCERPT_BYTES)) : null;
  return {
    ...origin,
    state: 'dead',
    attempts,
    round,
    memberId: null,
    sinceMs: timestamp,
    nextMs: null,
    reason: reason && limitedReason(reason),
    letter: { topic, partition, offset },
    content:
      payload === undefined ? null : { id: cut(idOf(payload)), key: cut(payload.key), value: cut(payload.value) },
  };
}
