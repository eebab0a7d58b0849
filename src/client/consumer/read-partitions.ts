/**
 * Reads offset ranges in order within each partition, across leader changes. Each leader has one Fetch in flight, and
 * the next is sent only after the caller has consumed the records. Skipped offsets are reported as a `problem`.
 */

import type { DecodedResponseOf } from '../../kafka-protocol/api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { fetchApi } from '../../kafka-protocol/messages/fetch.ts';
import { TIMED_OUT } from '../connection.ts';
import { isFinalError, type KafkaClient } from '../kafka-client.ts';
import { attemptMs, errorOf, findLeaders, type Leader } from '../leaders.ts';
import { ISOLATION_LEVELS, type Isolation, requireOffsets } from '../list-offsets.ts';
import { nameOf, perTopic, type TopicPartition } from '../topic-partition.ts';
import { type BatchFilter, type Fetched, fetchedPieces, type Piece, type ReadRange } from './fetched-pieces.ts';

export type { Piece, ReadRange };

export interface ReadOptions {
  readonly isolation?: Isolation | undefined;
  readonly mayMatch?: BatchFilter | undefined;
  /** Stops reading without an error. */
  readonly signal?: AbortSignal | undefined;
  /** The limit per partition and request. A larger batch is still returned whole. */
  readonly partitionBytes?: number | undefined;
  /** A final error ends only its partition, with a problem. */
  readonly outlastsErrors?: boolean;
}

type Cut<Own> = (fetched: Fetched, range: ReadRange) => Iterable<Own>;

const PARTITION_BYTES = 2 ** 20;
/** After a timeout, responses shrink, so that a slow link still delivers them. They then grow back. */
const RESPONSE_BYTES = { min: 64 * 1024, max: 8 * 2 ** 20, shrink: 8, growth: 1.25 };
const WAIT_MS = 500;
/** The last version that uses topic names instead of ids. */
export const FETCH_VERSION = 12;
/** A placeholder broker id for partitions whose leaders are being looked up. */
const NO_LEADER = -1;

type Answer = DecodedResponseOf<typeof fetchApi>['responses'][number]['partitions'][number];

interface Cursor extends TopicPartition {
  from: number;
  to?: number | undefined;
  leader?: Leader | undefined;
  /** Time spent on attempts since the last success, excluding the caller's processing time. */
  failingMs: number;
}

type Outcome = Error | { readonly leader: Leader } | { readonly answer: Answer } | { readonly bounds: Bounds };
type Bounds = readonly [start: number, end: number];

interface Attempt {
  readonly broker: number;
  readonly cursors: readonly Cursor[];
  readonly outcomes: readonly Outcome[];
  readonly tookMs: number;
}

/** Takes at most one range per partition. Throws on final errors, such as a deleted or unauthorized topic. */
export function readPartitions(
  client: KafkaClient,
  ranges: readonly ReadRange[],
  options: ReadOptions = {},
): AsyncGenerator<Piece> {
  return readFetched(client, ranges, options, (fetched, range) => fetchedPieces(fetched, range, options.mayMatch));
}

/** Like {@link readPartitions}, but `cut` makes the pieces, except those that report a problem. */
export async function* readFetched<Own extends Pick<Piece, 'next'>>(
  client: KafkaClient,
  ranges: readonly ReadRange[],
  options: ReadOptions,
  cut: Cut<Own>,
): AsyncGenerator<Own | Piece> {
  const { signal } = options;
  const reading = new Reading(client, ranges, options, cut);
  const close = (): void => reading.close();
  signal?.addEventListener('abort', close);
  try {
    while (!reading.isDone && !signal?.aborted) yield* await reading.next();
  } finally {
    signal?.removeEventListener('abort', close);
    close();
  }
}

class Reading<Own extends Pick<Piece, 'next'>> {
  readonly #client: KafkaClient;
  readonly #fetcher: KafkaClient;
  readonly #options: ReadOptions;
  readonly #cut: Cut<Own>;
  /** The most recently served partitions come last, because a broker fills its response in request order. */
  readonly #cursors: Set<Cursor>;
  readonly #busyBrokers = new Set<number>();
  readonly #ended: Attempt[] = [];
  #responseBytes = RESPONSE_BYTES.max;
  #wake = (): void => {};

  constructor(client: KafkaClient, ranges: readonly ReadRange[], options: ReadOptions, cut: Cut<Own>) {
    this.#cut = cut;
    this.#client = client;
    this.#fetcher = client.fork();
    this.#options = options;
    this.#cursors = new Set(ranges.filter((range) => !isRead(range)).map((range) => ({ ...range, failingMs: 0 })));
  }

  get isDone(): boolean {
    return this.#cursors.size === 0;
  }

  async next(): Promise<Iterable<Own | Piece>> {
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
    const tookMs = clock.monotonicMs() - startedMs;
    if (broker !== NO_LEADER) this.#fitResponses(outcomes[0] === TIMED_OUT, tookMs);
    this.#ended.push({ broker, cursors, outcomes, tookMs });
    this.#wake();
  }

  #fitResponses(hasTimedOut: boolean, tookMs: number): void {
    const { min, max, shrink, growth } = RESPONSE_BYTES;
    if (hasTimedOut) this.#responseBytes = Math.max(min, this.#responseBytes / shrink);
    else if (tookMs < attemptMs(this.#client) / 2) this.#responseBytes = Math.min(max, this.#responseBytes * growth);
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
      maxBytes: Math.floor(this.#responseBytes),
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
        if (answer === undefined)
          return new Error('Its leader omitted it from the response, possibly because of a quota');
        const isOutside = answer.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE;
        if (answer.errorCode !== ErrorCode.NONE && !isOutside) return errorOf(cursor, answer.errorCode);
        // A new leader may report a stale end offset in Fetch, but not in ListOffsets.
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

  *#take({ broker, cursors, outcomes, tookMs }: Attempt): Generator<Own | Piece> {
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
        for (const piece of this.#cut(outcome.answer, cursor)) {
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
      yield problemOf(cursor, `${nameOf(cursor)} ends at offset ${end}, before ${from}: continuing from the end`);
    } else yield* this.#fail(cursor, new Error('Its leader returns no records'), tookMs);
  }

  /** After the client's timeout, a bounded range is abandoned, and an unbounded one keeps retrying. */
  *#fail(cursor: Cursor, error: Error, tookMs: number): Generator<Piece> {
    const isFinal = isFinalError(error);
    if (isFinal && !this.#options.outlastsErrors) throw error;
    cursor.leader = undefined;
    cursor.failingMs += Math.max(1, tookMs);
    if (!isFinal && cursor.failingMs < this.#client.timeoutMs) return;
    cursor.failingMs = 0;
    if (isFinal || cursor.to !== undefined) cursor.to = cursor.from;
    yield problemOf(cursor, `${nameOf(cursor)} cannot be read from offset ${cursor.from}. ${error.message}`);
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
