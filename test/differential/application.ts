/** One of the two applications that run a program, with its own topics. It notes the outcome of each call. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { Kafka } from '../../src/kafkajs/kafkajs.ts';
import { FAR_MS, NARROW_BYTES_PER_MS, ShapedLink } from '../support/shaped-link.ts';
import type { Call, Program, Sends, TransactionStep } from './programs.ts';

export const MESSAGE_BYTES_MAX = 50_000;
const REQUEST_TIMEOUT_MS = 1500;
/** The calls of a step on a narrow link need this long together. */
const NARROW_MS = 1.5 * REQUEST_TIMEOUT_MS;
const CALL_MS_MAX = 20_000;
const WARM_UP_BYTES = 20_000;
const RETRY = { initialRetryTime: 20, maxRetryTime: 200, retries: 200 };

export type Mode = 'plain' | 'repaired';
/** `resolved`, or why not. */
export type Outcome = string;

export interface StepResult {
  readonly calls: readonly Outcome[];
  /** That of `commit()` or `abort()`. */
  readonly end?: Outcome;
  readonly roundTrips: number;
}

/** Identifies a record. It is the start of the record's value. */
export const labelOf = (step: number, call: number, record: number): string => `${step}.${call}.${record}`;

export class Application {
  readonly link = new ShapedLink();
  readonly #idempotent: boolean;
  readonly #newProducer: () => kafkajs.Producer;
  #producer: kafkajs.Producer;
  readonly #mode: Mode;

  constructor(mode: Mode, brokers: string[], { idempotent, metadataMaxAge }: Program) {
    const kafka = new (mode === 'plain' ? kafkajs.Kafka : Kafka)({
      brokers,
      clientId: mode,
      logLevel: kafkajs.logLevel.NOTHING,
      socketFactory: this.link.socketFactory,
      connectionTimeout: 10_000,
      requestTimeout: REQUEST_TIMEOUT_MS,
      retry: RETRY,
    });
    this.#mode = mode;
    this.#idempotent = idempotent;
    this.#newProducer = () =>
      kafka.producer({ idempotent, metadataMaxAge, transactionalId: mode, allowAutoTopicCreation: false });
    this.#producer = this.#newProducer();
  }

  topic(topic: number): string {
    return `${this.#mode}-${topic}`;
  }

  async connect(): Promise<void> {
    await outcomeOf(this.#producer.connect());
  }

  async disconnect(): Promise<void> {
    await outcomeOf(this.#producer.disconnect());
  }

  /** Shows the producer each partition's leader, and that the topic takes records of this size without a key. */
  async warmUp(partitionCounts: readonly number[], isLarge: boolean): Promise<void> {
    const topicMessages = partitionCounts.map((length, topic) => ({
      topic: this.topic(topic),
      messages: Array.from({ length }, (_, partition) => ({
        partition,
        value: ' '.repeat(isLarge ? WARM_UP_BYTES : 1),
      })),
    }));
    await outcomeOf(this.#producer.sendBatch({ topicMessages }));
  }

  async sends({ calls, pace, link }: Sends, step: number): Promise<StepResult> {
    const recordCount = calls.reduce((sum, { topics, keys }) => sum + topics.length * keys.length, 0);
    const bytes = link === 'narrow' ? (NARROW_MS * NARROW_BYTES_PER_MS) / Math.max(recordCount, 24) : 0;
    const before = this.link.roundTrips;
    const outcomes: Promise<Outcome>[] = [];
    for (const [at, call] of calls.entries()) {
      if (pace === 'waves' && at === Math.ceil(calls.length / 2)) await sleep(FAR_MS / 4);
      const acks = this.#idempotent ? -1 : call.acks;
      outcomes.push(outcomeOf(this.#producer.sendBatch(this.#batchOf({ ...call, acks }, step, at, bytes))));
      if (pace === 'awaited') await outcomes[at];
    }
    return { calls: await Promise.all(outcomes), roundTrips: this.link.roundTrips - before };
  }

  /** It is written as the manual advises for each mode: plain kafkajs needs a new producer after a failure. */
  async transaction({ calls, end }: TransactionStep, step: number): Promise<StepResult> {
    const before = this.link.roundTrips;
    let transaction!: kafkajs.Transaction;
    const begun = await outcomeOf(this.#producer.transaction().then((begun) => (transaction = begun)));
    if (begun !== 'resolved') return { calls: calls.map(() => begun), end: begun, roundTrips: 0 };
    const outcomes = await Promise.all(
      calls.map((call, at) => outcomeOf(transaction.sendBatch(this.#batchOf({ ...call, acks: -1 }, step, at, 0)))),
    );
    if (end === 'abort with a send to a missing topic')
      transaction.send({ topic: `${this.#mode}-missing`, messages: [{ value: '' }] }).catch(() => {});
    const isCommit = end === 'commit' && outcomes.every((outcome) => outcome === 'resolved');
    const ended = await outcomeOf(isCommit ? transaction.commit() : transaction.abort(), CALL_MS_MAX / 4);
    const roundTrips = this.link.roundTrips - before;
    if (this.#mode === 'plain' && (ended !== 'resolved' || end === 'abort with a send to a missing topic')) {
      void this.disconnect();
      this.#producer = this.#newProducer();
      await this.connect();
    }
    return { calls: outcomes, end: end === 'commit' && !isCommit ? 'aborted' : ended, roundTrips };
  }

  #batchOf({ topics, keys, isTooLarge, ...options }: Call, step: number, at: number, bytes: number) {
    // Random digits shrink to half their size at best.
    const padding = (record: number): string =>
      randomBytes(isTooLarge && record === 0 ? MESSAGE_BYTES_MAX : Math.round(bytes / 2)).toString('hex');
    const messages = keys.map((key, record) => ({
      key: key === null ? null : `key-${key}`,
      value: `${labelOf(step, at, record)} ${padding(record)}`,
    }));
    return { ...options, topicMessages: topics.map((topic) => ({ topic: this.topic(topic), messages })) };
  }
}

async function outcomeOf(call: Promise<unknown>, timeoutMs = CALL_MS_MAX): Promise<Outcome> {
  const patience = new AbortController();
  const timeout = sleep(timeoutMs, `open after ${timeoutMs} ms`, { signal: patience.signal });
  return Promise.race([call.then(() => 'resolved'), timeout])
    .catch((error: Error) => error.message)
    .finally(() => patience.abort());
}
