/** Protocol-level clients: a partition consumer, an end offset reader, and the final read after healing. */

import type { Connection } from '../../../src/client/connection.ts';
import { ZERO_UUID } from '../../../src/kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { listOffsetsApi } from '../../../src/kafka-protocol/messages/list-offsets.ts';
import { iterateBatches } from '../../../src/kafka-protocol/record-batch.ts';
import { readRecords } from '../../../src/kafka-protocol/records.ts';
import { ClientSession, type PartitionAnswer, SessionError } from '../../support/clients/client-session.ts';
import { CheckedError } from '../checker/check-answers.ts';
import { Mark } from '../history/history.ts';
import type { Recorder } from '../history/recorder.ts';
import { decodeValue, type Keys } from './keys.ts';
import { type ClientNetwork, pause, requestWithin } from './network.ts';
import { nameOfCode } from './outcome.ts';

/** The rack of all brokers, so that each of them serves a reader that names it. */
export const RACK = 'chaos';

const FETCH_VERSION = 11;
const LIST_OFFSETS_VERSION = 5;
const FETCH_BYTES = 512 * 1024;
const END = -1;
const START = -2;
const RETRY_PAUSE_MS = 50;

export interface ReaderOptions {
  readonly network: ClientNetwork;
  readonly recorder: Recorder;
  readonly keys: Keys;
  readonly requestTimeoutMs: number;
}

/** A reconnecting connection to a partition's leader or, with `isAnyBroker`, to each broker in turn. */
class LeaderConnection {
  readonly #options: ReaderOptions;
  readonly topic: string;
  readonly partition: number;
  readonly #isAnyBroker: boolean;
  #turn: number;
  #connection: Connection | undefined;

  constructor(options: ReaderOptions, key: number, isAnyBroker = false) {
    this.#options = options;
    this.#isAnyBroker = isAnyBroker;
    this.#turn = key;
    ({ topic: this.topic, partition: this.partition } = options.keys.partitionOf(key));
  }

  async get(waitMs: number): Promise<Connection | undefined> {
    if (this.#connection?.isOpen === true) return this.#connection;
    const { network } = this.#options;
    const leader = this.#isAnyBroker
      ? network.bootstrap[++this.#turn % network.bootstrap.length]
      : await network.leaderOf(this.topic, this.partition, performance.now() + waitMs);
    if (leader === undefined) return undefined;
    try {
      this.#connection = await network.connect(leader);
      return this.#connection;
    } catch {
      this.lose();
      return undefined;
    }
  }

  lose(): void {
    this.close();
    if (!this.#isAnyBroker) this.#options.network.forgetLeader(this.topic, this.partition);
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}

export class PartitionReader {
  readonly #options: ReaderOptions;
  readonly #key: number;
  readonly #leader: LeaderConnection;
  readonly #isFinal: boolean;
  readonly #isInRack: boolean;
  readonly #session: ClientSession;
  #process: number;
  position = 0;

  /** With `inRack`, it uses a fetch session, and reads from followers too. */
  constructor(options: ReaderOptions, key: number, purpose: { final?: boolean; inRack?: boolean } = {}) {
    this.#options = options;
    this.#key = key;
    this.#isInRack = purpose.inRack ?? false;
    this.#session = new ClientSession(FETCH_VERSION, this.#isInRack);
    this.#leader = new LeaderConnection(options, key, this.#isInRack);
    this.#isFinal = purpose.final ?? false;
    this.#process = options.recorder.newProcess();
    options.recorder.client(this.#process, 'invoke', 'assign', [key]);
    options.recorder.client(this.#process, 'ok', 'assign', [key]);
  }

  /** Records one fetch. Returns false on error. */
  async poll(maxWaitMs: number): Promise<boolean> {
    const { recorder } = this.#options;
    const connection = await this.#leader.get(500);
    if (connection === undefined) {
      await pause(RETRY_PAUSE_MS);
      return false;
    }
    recorder.client(this.#process, 'invoke', 'poll', [['poll']]);
    try {
      const answer = await this.#fetch(connection, maxWaitMs);
      if (answer === undefined) {
        recorder.client(this.#process, 'ok', 'poll', [['poll', {}]]);
        return true;
      }
      if (answer.errorCode !== 0) {
        this.#leader.lose();
        this.#failed(
          answer.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE
            ? [CheckedError.offsetOutOfRange, this.#key, this.position]
            : [nameOfCode(answer.errorCode)],
        );
        await pause(RETRY_PAUSE_MS);
        if (answer.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) await this.#goToStart();
        return false;
      }
      const records = readFrom(answer.records, this.position);
      const last = records.at(-1);
      if (last !== undefined) this.position = last[0] + 1;
      recorder.client(this.#process, 'ok', 'poll', [['poll', { [this.#key]: records }]], {
        // A follower's can be lower than the leader's was.
        ...(this.#isInRack ? {} : { highWatermarks: { [this.#key]: answer.highWatermark } }),
        ...(this.#isFinal ? { final: true as const } : {}),
      });
      return true;
    } catch (error) {
      if (error instanceof SessionError) throw error;
      this.#leader.lose();
      this.#failed(
        error instanceof CorruptBatchError
          ? [CheckedError.corruptBatch, this.#key, error.baseOffset]
          : ['network', (error as Error).message],
      );
      await pause(RETRY_PAUSE_MS);
      return false;
    }
  }

  close(): void {
    this.#leader.close();
  }

  /** Undefined if the session has no news. */
  async #fetch(connection: Connection, maxWaitMs: number): Promise<PartitionAnswer | undefined> {
    const { topic, partition } = this.#leader;
    const place = { topic, topicId: ZERO_UUID, partition, currentLeaderEpoch: -1 };
    const body = {
      maxWaitMs,
      minBytes: 1,
      maxBytes: FETCH_BYTES,
      rackId: this.#isInRack ? RACK : '',
      ...this.#session.request([{ ...place, fetchOffset: this.position, partitionMaxBytes: FETCH_BYTES }]),
    };
    const timeoutMs = this.#options.requestTimeoutMs + maxWaitMs;
    return this.#session.accept(await requestWithin(connection, fetchApi, FETCH_VERSION, body, timeoutMs))[0]?.[1];
  }

  /** Skips ahead to the log start offset, like `auto.offset.reset`. */
  async #goToStart(): Promise<void> {
    const { recorder, requestTimeoutMs } = this.#options;
    const connection = await this.#leader.get(500);
    if (connection === undefined) return;
    try {
      const { topic, partition } = this.#leader;
      const { errorCode, offset } = await listOffset(connection, topic, partition, START, requestTimeoutMs);
      if (errorCode !== 0 || offset <= this.position) return;
      this.position = offset;
      recorder.client(this.#process, 'invoke', 'assign', [this.#key]);
      recorder.client(this.#process, 'ok', 'assign', [this.#key]);
    } catch {
      // The next poll fails and retries this.
      this.#leader.lose();
    }
  }

  #failed(error: readonly (string | number)[]): void {
    this.#session.reset();
    this.#options.recorder.client(this.#process, 'fail', 'poll', [['poll', {}]], { error });
  }
}

class CorruptBatchError extends Error {
  readonly baseOffset: number;

  constructor(baseOffset: number) {
    super(`The batch at offset ${baseOffset} has a wrong checksum`);
    this.baseOffset = baseOffset;
  }
}

function readFrom(bytes: Uint8Array | null, position: number): [number, number][] {
  const records: [number, number][] = [];
  if (bytes === null) return records;
  for (const batch of iterateBatches(bytes)) {
    if (!batch.isCrcValid()) throw new CorruptBatchError(batch.baseOffset);
    if (batch.isControl) continue;
    for (const { offset, value } of readRecords(batch)) {
      if (offset >= position) records.push([offset, decodeValue(value)]);
    }
  }
  return records;
}

async function listOffset(
  connection: Connection,
  topic: string,
  partition: number,
  timestamp: number,
  timeoutMs: number,
): Promise<{ errorCode: number; offset: number }> {
  const { topics } = await requestWithin(
    connection,
    listOffsetsApi,
    LIST_OFFSETS_VERSION,
    {
      replicaId: -1,
      isolationLevel: 0,
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp }] }],
    },
    timeoutMs,
  );
  return topics[0]!.partitions[0]!;
}

export class EndReader {
  readonly #options: ReaderOptions;
  readonly #leaders = new Map<number, LeaderConnection>();
  #process: number;

  constructor(options: ReaderOptions) {
    this.#options = options;
    this.#process = options.recorder.newProcess();
  }

  /** Fetches and records the end offset; undefined on error. */
  async read(key: number): Promise<number | undefined> {
    const { recorder, requestTimeoutMs } = this.#options;
    let leader = this.#leaders.get(key);
    if (leader === undefined) {
      leader = new LeaderConnection(this.#options, key);
      this.#leaders.set(key, leader);
    }
    const connection = await leader.get(500);
    if (connection === undefined) return undefined;
    recorder.client(this.#process, 'invoke', 'list-offsets', {});
    try {
      const { topic, partition } = leader;
      const { errorCode, offset } = await listOffset(connection, topic, partition, END, requestTimeoutMs);
      if (errorCode === 0) {
        recorder.client(this.#process, 'ok', 'list-offsets', { [key]: offset });
        return offset;
      }
      recorder.client(this.#process, 'fail', 'list-offsets', {}, { error: [nameOfCode(errorCode)] });
    } catch (error) {
      recorder.client(this.#process, 'fail', 'list-offsets', {}, { error: ['network', (error as Error).message] });
    }
    leader.lose();
    return undefined;
  }

  close(): void {
    for (const leader of this.#leaders.values()) leader.close();
  }
}

/** Reads every key in full and marks it in the history. Returns the keys that timed out. */
export async function readEverything(options: ReaderOptions, timeoutMs: number): Promise<number[]> {
  const deadlineMs = performance.now() + timeoutMs;
  const unread: number[] = [];
  const read: number[] = [];
  const ends = new EndReader(options);
  for (const key of options.keys.all) {
    let end: number | undefined;
    while (end === undefined && performance.now() < deadlineMs) {
      end = await ends.read(key);
      if (end === undefined) await pause(RETRY_PAUSE_MS);
    }
    const reader = new PartitionReader(options, key, { final: true });
    while (end !== undefined && reader.position < end && performance.now() < deadlineMs) await reader.poll(200);
    // Poll once more, to catch records after the reported end offset.
    if (end !== undefined && reader.position >= end) await reader.poll(50);
    reader.close();
    if (end !== undefined && reader.position >= end) read.push(key);
    else unread.push(key);
  }
  ends.close();
  options.recorder.nemesis(Mark.finalReads, read);
  return unread;
}
