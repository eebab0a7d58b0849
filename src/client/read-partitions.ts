/**
 * Reads ranges of partitions, each in its order, across changes of leaders. One Fetch is under way to each leader, and
 * the next leaves only when the caller has taken the last one's records. Nothing is left out without a `problem`.
 */
import type { DecodedResponseOf } from '../kafka-protocol/api.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { fetchApi } from '../kafka-protocol/messages/fetch.ts';
import { type BatchFilter, fetchedPieces, type Piece, type ReadRange } from './fetched-pieces.ts';
import { isRefusal, type KafkaClient } from './kafka-client.ts';
import { attemptMs, errorOf, findLeaders, type Leader } from './leaders.ts';
import { ISOLATION_LEVELS, type Isolation, requireOffsets } from './list-offsets.ts';
import { nameOf, perTopic, type TopicPartition } from './topic-partition.ts';

export type { Piece, ReadRange };

export interface ReadOptions {
  readonly isolation?: Isolation | undefined;
  readonly mayMatch?: BatchFilter | undefined;
  /** Ends the reading without an error. */
  readonly signal?: AbortSignal | undefined;
  /** For each partition and request. A larger batch comes whole all the same. */
  readonly partitionBytes?: number | undefined;
}

const PARTITION_BYTES = 2 ** 20;
const RESPONSE_BYTES = 8 * 2 ** 20;
const WAIT_MS = 500;
/** The last version that names topics. */
const FETCH_VERSION = 12;
/** Takes the place of a broker's id for the partitions whose leaders are being looked for. */
const NO_LEADER = -1;

type Answer = DecodedResponseOf<typeof fetchApi>['responses'][number]['partitions'][number];

interface Cursor extends TopicPartition {
  from: number;
  to?: number | undefined;
  leader?: Leader | undefined;
  /** Spent on attempts since the last one that worked; the time that the caller takes does not count. */
  failingMs: number;
}

/** What an attempt brought for a cursor. */
type Outcome = Error | { readonly leader: Leader } | { readonly answer: Answer } | { readonly bounds: Bounds };
type Bounds = readonly [start: number, end: number];

interface Attempt {
  readonly broker: number;
  readonly cursors: readonly Cursor[];
  readonly outcomes: readonly Outcome[];
  readonly tookMs: number;
}

/** At most one range for each partition. Throws what brokers refuse, such as a topic that is gone or forbidden. */
export async function* readPartitions(
  client: KafkaClient,
  ranges: readonly ReadRange[],
  options: ReadOptions = {},
): AsyncGenerator<Piece> {
  const { signal } = options;
  const reading = new Reading(client, ranges, options);
  const close = (): void => reading.close();
  signal?.addEventListener('abort', close);
  try {
    while (!reading.isDone && !signal?.aborted) yield* await reading.next();
  } finally {
    signal?.removeEventListener('abort', close);
    close();
  }
}

class Reading {
  readonly #client: KafkaClient;
  readonly #fetcher: KafkaClient;
  readonly #options: ReadOptions;
  /** Those that were served last are at the end, because a broker fills its response from the front. */
  readonly #cursors: Set<Cursor>;
  readonly #busyBrokers = new Set<number>();
  readonly #ended: Attempt[] = [];
  #wake = (): void => {};

  constructor(client: KafkaClient, ranges: readonly ReadRange[], options: ReadOptions) {
    this.#client = client;
    this.#fetcher = client.fork();
    this.#options = options;
    this.#cursors = new Set(ranges.filter((range) => !isRead(range)).map((range) => ({ ...range, failingMs: 0 })));
  }

  get isDone(): boolean {
    return this.#cursors.size === 0;
  }

  async next(): Promise<Iterable<Piece>> {
    const cursors = [...this.#cursors];
    for (const broker of new Set(cursors.map(brokerOf))) {
      if (this.#busyBrokers.has(broker)) continue;
      const share = cursors.filter((cursor) => brokerOf(cursor) === broker);
      void this.#attempt(broker, share);
    }
    if (this.#ended.length === 0) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const attempt = this.#ended.shift();
    return attempt === undefined ? [] : this.#take(attempt);
  }

  close(): void {
    this.#fetcher.close();
    this.#wake();
  }

  async #attempt(broker: number, cursors: readonly Cursor[]): Promise<void> {
    const { clock } = this.#client;
    const startedMs = clock.monotonicMs();
    this.#busyBrokers.add(broker);
    const asked = broker === NO_LEADER ? this.#locate(cursors) : this.#fetch(cursors);
    const outcomes = await asked.catch((error: Error) => cursors.map(() => error));
    this.#ended.push({ broker, cursors, outcomes, tookMs: clock.monotonicMs() - startedMs });
    this.#wake();
  }

  async #locate(cursors: readonly Cursor[]): Promise<Outcome[]> {
    if (cursors.some(({ failingMs }) => failingMs > 0)) await this.#fetcher.pause();
    return (await findLeaders(this.#client, cursors)).map((leader) => (leader instanceof Error ? leader : { leader }));
  }

  async #fetch(cursors: readonly Cursor[]): Promise<Outcome[]> {
    const { isolation = 'read_uncommitted', partitionBytes: partitionMaxBytes = PARTITION_BYTES } = this.#options;
    const topics = perTopic(cursors, ({ partition, from }) => ({ partition, fetchOffset: from, partitionMaxBytes }));
    const body = {
      maxWaitMs: WAIT_MS,
      minBytes: 1,
      maxBytes: RESPONSE_BYTES,
      isolationLevel: ISOLATION_LEVELS[isolation],
      topics: topics.map(({ name, partitions }) => ({ topic: name, partitions })),
    };
    const { errorCode, responses } = await this.#fetcher.askOnce(
      cursors[0]!.leader!,
      { api: fetchApi, body, maxVersion: FETCH_VERSION },
      WAIT_MS + attemptMs(this.#client),
    );
    if (errorCode !== ErrorCode.NONE) throw errorOf(cursors[0]!, errorCode);
    const answers = new Map(
      responses.flatMap(({ topic, partitions }) =>
        partitions.map((answer) => [nameOf({ topic, partition: answer.partitionIndex }), answer]),
      ),
    );
    const isEmpty = ![...answers.values()].some(({ records }) => records?.length);
    return Promise.all(
      cursors.map(async (cursor): Promise<Outcome> => {
        const answer = answers.get(nameOf(cursor));
        if (answer === undefined) return new Error('Its leader says nothing of it, as when a quota is used up');
        const isOutside = answer.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE;
        if (answer.errorCode !== ErrorCode.NONE && !isOutside) return errorOf(cursor, answer.errorCode);
        // A new leader may name too early an end in a Fetch response, but not in ListOffsets.
        return isOutside || (isEmpty && cursor.to !== undefined)
          ? { bounds: await this.#boundsOf(cursor) }
          : { answer };
      }),
    );
  }

  async #boundsOf(cursor: Cursor): Promise<Bounds> {
    const [start] = await requireOffsets(this.#client, [cursor], 'earliest');
    const [end] = await requireOffsets(this.#client, [cursor], 'latest', this.#options);
    return [start!, end!];
  }

  *#take({ broker, cursors, outcomes, tookMs }: Attempt): Generator<Piece> {
    this.#busyBrokers.delete(broker);
    for (const [index, cursor] of cursors.entries()) {
      const outcome = outcomes[index]!;
      const { from } = cursor;
      if (outcome instanceof Error) yield* this.#fail(cursor, outcome, tookMs);
      else if ('bounds' in outcome) yield* this.#keepWithin(cursor, outcome.bounds, tookMs);
      else if ('leader' in outcome) {
        cursor.leader = outcome.leader;
        if (cursor.failingMs > 0) cursor.failingMs += tookMs;
      } else {
        cursor.failingMs = 0;
        for (const piece of fetchedPieces(outcome.answer, cursor, this.#options.mayMatch)) {
          cursor.from = piece.next;
          yield piece;
        }
      }
      if (cursor.from !== from || isRead(cursor)) this.#cursors.delete(cursor);
      if (!isRead(cursor)) this.#cursors.add(cursor);
    }
  }

  *#keepWithin(cursor: Cursor, [start, end]: Bounds, tookMs: number): Generator<Piece> {
    const { from, to } = cursor;
    if (from < start) {
      cursor.from = Math.min(start, to ?? start);
      yield problemOf(cursor, `Offsets ${from} to ${cursor.from - 1} of ${nameOf(cursor)} were deleted`);
    } else if (to !== undefined && from >= end) cursor.to = from;
    else if (from > end) {
      cursor.from = end;
      yield problemOf(cursor, `${nameOf(cursor)} ends at offset ${end}, before ${from}: it is read from there`);
    } else yield* this.#fail(cursor, new Error('Its leader sends no records'), tookMs);
  }

  /** After the client's timeout a range with an end is given up; one without is tried on. */
  *#fail(cursor: Cursor, error: Error, tookMs: number): Generator<Piece> {
    if (isRefusal(error)) throw error;
    cursor.leader = undefined;
    cursor.failingMs += Math.max(1, tookMs);
    if (cursor.failingMs < this.#client.timeoutMs) return;
    cursor.failingMs = 0;
    if (cursor.to !== undefined) cursor.to = cursor.from;
    yield problemOf(cursor, `${nameOf(cursor)} cannot be read from offset ${cursor.from} on. ${error.message}`);
  }
}

function isRead({ from, to }: ReadRange): boolean {
  return to !== undefined && from >= to;
}

function brokerOf({ leader }: Cursor): number {
  return leader?.nodeId ?? NO_LEADER;
}

function problemOf({ topic, partition, from }: Cursor, problem: string): Piece {
  return { topic, partition, records: [], next: from, problem };
}
