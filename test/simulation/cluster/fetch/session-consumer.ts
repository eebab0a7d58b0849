/**
 * A consumer of several partitions with a fetch session on each broker, which follows preferred read replicas. It
 * checks what every response must satisfy, and leaves the records to its owner.
 */

import type { Connection } from '../../../../src/client/connection.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { iterateBatches, type RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { nameOfCode } from '../../../chaos/clients/outcome.ts';
import {
  ClientSession,
  type PartitionAnswer,
  type Position,
  SessionError,
} from '../../../support/clients/client-session.ts';
import { Violation } from '../../raft-oracle.ts';
import { CLIENT_PORT_FIRST } from '../simulated-node.ts';
import type { VirtualClient } from '../virtual-client.ts';

/** Java's consumer throws at any other code. OFFSET_OUT_OF_RANGE is missing, because these logs keep their records. */
const EXPECTED_ERRORS: readonly number[] = [
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.OFFSET_NOT_AVAILABLE,
  ErrorCode.UNKNOWN_TOPIC_ID,
];
const RETRY_MS = 30;
const PARTITION_BYTES = 20_000;

export interface ConsumerKind {
  readonly version: number;
  /** Empty for none. */
  readonly rack: string;
  readonly usesSessions: boolean;
  /** Like franz-go, it stays with a follower that returns errors. Otherwise it is like Java's consumer. */
  readonly isSticky: boolean;
  readonly isolationLevel: number;
}

export class Cursor {
  position: Position;
  /** The port of the replica that it was sent to. Real clients keep it for longer than most runs last. */
  preferred: number | undefined;
  /** The broker that served its latest records. */
  servedBy: number | undefined;
  highWatermark = -1;
  /** Gets each batch, with the offset that was asked for. */
  readonly onBatch: (batch: RecordBatch, fromOffset: number) => void;

  constructor(place: Pick<Position, 'topic' | 'topicId' | 'partition'>, onBatch: Cursor['onBatch']) {
    const { topic, topicId, partition } = place;
    const start = { fetchOffset: 0, currentLeaderEpoch: -1, partitionMaxBytes: PARTITION_BYTES };
    this.position = { topic, topicId, partition, ...start };
    this.onBatch = onBatch;
  }

  get offset(): number {
    return this.position.fetchOffset;
  }

  seek(fetchOffset: number): void {
    this.position = { ...this.position, fetchOffset };
  }
}

export class SessionConsumer {
  readonly counts = { incrementalRequests: 0, evictions: 0, redirects: 0, followerReads: 0, offsetsNotAvailable: 0 };
  readonly #client: VirtualClient;
  readonly #kind: ConsumerKind;
  readonly #brokers = new Map<number, { connection: Connection | undefined; readonly session: ClientSession }>();

  constructor(client: VirtualClient, kind: ConsumerKind) {
    this.#client = client;
    this.#kind = kind;
  }

  /** One request to each broker that serves some of the cursors. Its session forgets all others. */
  async poll(cursors: readonly Cursor[], maxWaitMs: number, maxBytes: number): Promise<void> {
    const ports = new Map<Cursor, number | undefined>();
    for (const cursor of cursors) ports.set(cursor, await this.#route(cursor));
    const fetches = Array.from(
      Map.groupBy(cursors, (cursor) => ports.get(cursor)),
      ([port, own]) => port !== undefined && this.#fetch(port, own, { maxWaitMs, maxBytes }),
    );
    if ((await Promise.all(fetches)).includes(false)) await this.#client.rest(RETRY_MS);
  }

  close(): void {
    for (const { connection } of this.#brokers.values()) connection?.close();
  }

  async #route(cursor: Cursor): Promise<number | undefined> {
    const { topic, partition } = cursor.position;
    const leader = await this.#client.leaderOf(topic, partition);
    const currentLeaderEpoch = this.#client.leaderEpochOf(topic, partition);
    if (currentLeaderEpoch !== cursor.position.currentLeaderEpoch) {
      cursor.position = { ...cursor.position, currentLeaderEpoch };
      cursor.preferred = undefined;
    }
    if (cursor.preferred === leader) cursor.preferred = undefined;
    return cursor.preferred ?? leader;
  }

  /** False after an error. */
  async #fetch(port: number, cursors: Cursor[], limits: { maxWaitMs: number; maxBytes: number }): Promise<boolean> {
    const { version, rack, usesSessions, isolationLevel } = this.#kind;
    const broker = this.#brokers.get(port) ?? {
      connection: undefined,
      session: new ClientSession(version, usesSessions),
    };
    this.#brokers.set(port, broker);
    if (broker.connection?.isOpen !== true) broker.connection = await this.#client.connect(port);
    const { connection, session } = broker;
    const byPosition = new Map(cursors.map((cursor) => [cursor.position, cursor]));
    const body = { ...limits, minBytes: 1, isolationLevel, rackId: rack, ...session.request([...byPosition.keys()]) };
    // A follower may hold a request for half a second.
    const timeoutMs = this.#client.options.requestTimeoutMs + Math.max(limits.maxWaitMs, 500);
    const response = await connection?.request(fetchApi, version, body, timeoutMs).catch(() => undefined);
    if (response === undefined) {
      connection?.close();
      session.reset();
      for (const cursor of cursors) this.#refresh(cursor, false);
      return false;
    }
    if (response.errorCode !== ErrorCode.NONE) this.counts.evictions++;
    else if (session.isIncremental) this.counts.incrementalRequests++;
    try {
      const listed = session.accept(response);
      return listed.map(([position, answer]) => this.#take(byPosition.get(position)!, answer, port)).every(Boolean);
    } catch (error) {
      throw error instanceof SessionError ? new Violation(error.message) : error;
    }
  }

  #take(cursor: Cursor, answer: PartitionAnswer, port: number): boolean {
    const { errorCode, preferredReadReplica, highWatermark, lastStableOffset, records } = answer;
    const { isSticky, isolationLevel, rack } = this.#kind;
    const { topic, partition, fetchOffset } = cursor.position;
    const broker = port - CLIENT_PORT_FIRST;
    const violation = (what: string) =>
      new Violation(`Broker ${broker} ${what} for ${topic}/${partition}@${fetchOffset}`);
    if (preferredReadReplica >= 0) {
      if (rack === '' || preferredReadReplica === broker) throw violation(`prefers broker ${preferredReadReplica}`);
      if (records?.length) throw violation('returns both records and a preferred replica');
      if (errorCode === ErrorCode.NONE) this.counts.redirects++;
      if (errorCode === ErrorCode.NONE || isSticky) cursor.preferred = CLIENT_PORT_FIRST + preferredReadReplica;
    }
    if (errorCode !== ErrorCode.NONE) {
      if (!EXPECTED_ERRORS.includes(errorCode)) throw violation(`returns ${nameOfCode(errorCode)}`);
      if (errorCode === ErrorCode.OFFSET_NOT_AVAILABLE) this.counts.offsetsNotAvailable++;
      this.#refresh(cursor, isSticky || errorCode === ErrorCode.UNKNOWN_LEADER_EPOCH);
      return false;
    }
    if (highWatermark < fetchOffset) throw violation(`returns the high watermark ${highWatermark}`);
    cursor.highWatermark = highWatermark;
    for (const batch of iterateBatches(records ?? new Uint8Array(0))) {
      if (!batch.isCrcValid()) throw violation('returns a corrupt batch');
      const nextOffset = batch.lastOffset + 1;
      if (nextOffset > (isolationLevel === 0 ? highWatermark : lastStableOffset)) throw violation('reads too far');
      cursor.onBatch(batch, fetchOffset);
      cursor.seek(nextOffset);
      cursor.servedBy = broker;
      if (cursor.preferred === port) this.counts.followerReads++;
    }
    return true;
  }

  #refresh(cursor: Cursor, keepsPreferred: boolean): void {
    if (!keepsPreferred) cursor.preferred = undefined;
    this.#client.forgetLeader(cursor.position.topic, cursor.position.partition);
  }
}
