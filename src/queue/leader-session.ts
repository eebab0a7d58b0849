/**
 * The share session with one leader. It has one request at a time, and its locks end with its connection. Giving up on
 * a slow response would therefore cost attempts, so a second connection tells whether the broker is slow or silent.
 */
import { addressOf, type Endpoint, isFinalError, type KafkaClient } from '../client/kafka-client.ts';
import { expectNone, RequestError } from '../client/request-error.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { apiVersionsApi } from '../kafka-protocol/messages/api-versions.ts';
import {
  ACQUIRE_MODE,
  type AcknowledgementBatch,
  SHARE_SESSION_EPOCH,
  type ShareAcknowledgeRequest,
  shareAcknowledgeApi,
  shareFetchApi,
} from '../kafka-protocol/messages/share-fetch.ts';
import type { LogRecord } from '../kafka-protocol/records.ts';
import { groupBy } from '../std/group-by.ts';
import type { Member, Membership } from './membership.ts';
import { type Lock, PartitionLocks } from './partition-locks.ts';
import type { Routes, Target } from './routes.ts';

export const TICK_MS = 100;
/** Silence is counted in ticks, so that a handler that blocks the event loop does not look like a silent broker. */
const TICKS = { probe: 5, late: 8, silent: 30, keepAlive: 100 };
const REQUEST_TIMEOUT_MS = 30_000;
const REJECTED_PAUSE_MS = 1000;
const FETCH_BYTES = 8 * 2 ** 20;
const INT32_MAX = 2 ** 31 - 1;
const PROBE = { api: apiVersionsApi, body: {}, maxVersion: 0 };
const DEPOSED: readonly number[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_ID,
];

export interface SessionHost extends Member {
  readonly membership: Membership;
  readonly routes: Routes;
  readonly newClient: () => KafkaClient;
  readonly run: (lock: Lock, record: LogRecord) => void;
  readonly wake: () => void;
}

type Acknowledged = Target & { readonly batches?: readonly AcknowledgementBatch[] };
type Verdict = { readonly errorCode: number; readonly errorMessage: string | null };

export class LeaderSession {
  /** How many jobs the fetch in flight may bring. */
  reserved = 0;
  /** Whether the last fetch brought records. */
  hasBacklog = false;
  fetchedMs = Number.NEGATIVE_INFINITY;
  isClosed = false;
  readonly #leader: Endpoint;
  readonly #address: string;
  readonly #host: SessionHost;
  readonly #client: KafkaClient;
  readonly #prober: KafkaClient;
  readonly #partitions = new Map<string, PartitionLocks>();
  /** The partitions that the broker has in the session. */
  #subscribed = new Map<string, Target>();
  #epoch: number = SHARE_SESSION_EPOCH.open;
  #lockMs = 30_000;
  #sentMs: number | undefined;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  #hasConnected = false;
  #isProbing = false;
  #ticks = 0;
  #heardTick = 0;

  constructor(leader: Endpoint, host: SessionHost) {
    this.#leader = leader;
    this.#address = addressOf(leader);
    this.#host = host;
    this.#client = host.newClient();
    this.#prober = host.newClient();
    void this.#request(() => this.#connect());
  }

  get targets(): readonly Target[] {
    return this.#host.routes.byLeader.get(this.#address) ?? [];
  }

  /** The broker has throttled or rejected the worker, and should not get a new session either. */
  get isPaused(): boolean {
    return this.#nowMs < this.#pausedUntilMs;
  }

  get isReady(): boolean {
    return !this.isClosed && this.#sentMs === undefined && !this.isPaused;
  }

  get isLate(): boolean {
    return (
      this.#ticks - this.#heardTick >= TICKS.late || this.#nowMs - (this.#sentMs ?? Infinity) >= TICKS.late * TICK_MS
    );
  }

  get hasLocks(): boolean {
    return [...this.#partitions.values()].some(({ size }) => size > 0);
  }

  tick(): void {
    if (this.isClosed) return;
    const expiredMs = this.#nowMs - this.#lockMs;
    for (const locks of this.#partitions.values()) {
      // The old leader may still confirm an acknowledgement in flight.
      if (this.#host.routes.hasMoved(locks.target, this.#address))
        locks.lose('The partition has a new leader', (lock) => lock.outcome === undefined || this.isLate);
      locks.lose('It was not renewed in time', (lock) => lock.outcome === undefined && lock.renewedMs <= expiredMs);
    }
    // Connecting has its own time limits, and a quota delays the probes too.
    if (!this.#hasConnected || this.isPaused) this.#heardTick = this.#ticks;
    const silentTicks = this.#ticks - this.#heardTick;
    if (silentTicks >= TICKS.silent) this.#fail(new Error(`The broker at ${this.#address} is not responding`));
    else if (this.isLate && this.targets.length === 0 && !this.hasLocks) this.close();
    // The probes' connection must not be closed as idle.
    else if (silentTicks >= TICKS.probe || this.#ticks % TICKS.keepAlive === 0) void this.#probe();
    this.#ticks++;
  }

  /** Sends what is due, and fetches up to `slots` jobs with it. A renewal cannot be combined with a fetch. */
  send(slots: number, maxWaitMs: number): void {
    const nowMs = this.#nowMs;
    const partitions = [...this.#partitions.values()];
    const isRenewal = partitions.some((locks) =>
      locks.has((lock) => lock.outcome === undefined && nowMs - lock.renewedMs >= this.#lockMs / 3),
    );
    const acknowledged = partitions
      .map((locks) => ({
        ...locks.target,
        batches: locks.nextAcknowledgements(isRenewal ? nowMs - this.#lockMs / 6 : -Infinity),
      }))
      .filter(({ batches }) => batches.length > 0);
    if (slots > 0 && !isRenewal) void this.#request(() => this.#fetch(acknowledged, slots, maxWaitMs));
    else if (acknowledged.length > 0) void this.#request(() => this.#acknowledge(acknowledged, isRenewal));
  }

  close(): void {
    this.isClosed = true;
    this.reserved = 0;
    this.#client.close();
    this.#prober.close();
  }

  get #nowMs(): number {
    return this.#client.clock.monotonicMs();
  }

  async #request(exchange: () => Promise<unknown>): Promise<void> {
    this.#sentMs = this.#nowMs;
    await exchange().catch((error: Error) => this.#fail(error));
    this.#sentMs = undefined;
    this.#heardTick = this.#ticks;
    this.#host.wake();
  }

  async #fetch(acknowledged: readonly Acknowledged[], maxRecords: number, maxWaitMs: number): Promise<void> {
    this.reserved = maxRecords;
    this.fetchedMs = this.#nowMs;
    const wanted = new Map<string, Acknowledged>([...this.targets, ...acknowledged].map((each) => [keyOf(each), each]));
    const named = [...wanted.values()].filter((each) => each.batches || !this.#subscribed.has(keyOf(each)));
    const forgotten = [...this.#subscribed.values()].filter((each) => !wanted.has(keyOf(each)));
    this.#subscribed = wanted;
    const body = {
      ...this.#bodyWith(named),
      maxWaitMs,
      minBytes: 1,
      maxBytes: FETCH_BYTES,
      maxRecords,
      batchSize: maxRecords,
      shareAcquireMode: ACQUIRE_MODE.recordLimit,
      forgottenTopicsData: forgotten.map(({ topicId, partition }) => ({ topicId, partitions: [partition] })),
    };
    const response = await this.#client.askOnce(this.#leader, { api: shareFetchApi, body }, REQUEST_TIMEOUT_MS);
    this.reserved = 0;
    this.hasBacklog = false;
    const jobs = this.#partitionsOf(response).flatMap(([locks, each]) => {
      locks.confirm(each.acknowledgeErrorCode, each.acknowledgeErrorMessage, this.#sentMs!);
      if (each.errorCode !== ErrorCode.NONE) this.#dropPartition(locks, each);
      this.hasBacklog ||= each.acquiredRecords.length > 0;
      return locks.acquire(each, this.#nowMs);
    });
    // This frees their decoded batches.
    if (!this.hasBacklog) for (const [key, { size }] of this.#partitions) if (size === 0) this.#partitions.delete(key);
    for (const [lock, record] of jobs) this.#host.run(lock, record);
  }

  async #acknowledge(acknowledged: readonly Acknowledged[], isRenewAck: boolean): Promise<void> {
    const body = { ...this.#bodyWith(acknowledged), isRenewAck };
    const response = await this.#client.askOnce(this.#leader, { api: shareAcknowledgeApi, body }, REQUEST_TIMEOUT_MS);
    for (const [locks, each] of this.#partitionsOf(response)) {
      locks.confirm(each.errorCode, each.errorMessage, this.#sentMs!);
      if (DEPOSED.includes(each.errorCode)) this.#dropPartition(locks, each);
    }
  }

  async #connect(): Promise<void> {
    // If the probes' connection were the younger one, it could reach the broker at a new address.
    for (const client of [this.#prober, this.#client])
      await client.askOnce(this.#leader, PROBE, TICKS.silent * TICK_MS);
    this.#hasConnected = true;
    // Closing the member's previous session frees the locks of a connection whose end the broker has missed.
    const body = { ...this.#bodyWith([]), shareSessionEpoch: SHARE_SESSION_EPOCH.close };
    await this.#client.askOnce(this.#leader, { api: shareAcknowledgeApi, body }, REQUEST_TIMEOUT_MS);
  }

  #bodyWith(targets: readonly Acknowledged[]): Omit<ShareAcknowledgeRequest, 'isRenewAck'> {
    const topics = Array.from(
      groupBy(targets, ({ topicId }) => topicId),
      ([topicId, same]) => ({
        topicId,
        partitions: same.map(({ partition, batches = [] }) => ({
          partitionIndex: partition,
          acknowledgementBatches: batches,
        })),
      }),
    );
    return { groupId: this.#host.groupId, memberId: this.#host.memberId, shareSessionEpoch: this.#epoch, topics };
  }

  /** Also advances the session, or throws if it has ended. */
  #partitionsOf<Part extends { partitionIndex: number }>(
    response: Verdict & {
      throttleTimeMs: number;
      acquisitionLockTimeoutMs: number;
      responses: readonly { topicId: string; partitions: readonly Part[] }[];
    },
  ): (readonly [PartitionLocks, Part])[] {
    if (this.isClosed) return [];
    expectNone(`The share session at ${this.#address}`, response.errorCode, response.errorMessage);
    this.#epoch = (this.#epoch % INT32_MAX) + 1;
    this.#lockMs = response.acquisitionLockTimeoutMs || this.#lockMs;
    this.#pausedUntilMs = this.#nowMs + response.throttleTimeMs;
    return response.responses.flatMap(({ topicId, partitions }) =>
      partitions.map((each) => {
        const target = { topicId, partition: each.partitionIndex };
        const locks = this.#partitions.get(keyOf(target)) ?? new PartitionLocks(target, this.#host);
        this.#partitions.set(keyOf(target), locks);
        return [locks, each] as const;
      }),
    );
  }

  #dropPartition(locks: PartitionLocks, { errorCode, errorMessage }: Verdict): void {
    const error = new RequestError(`Partition ${this.#host.topic}-${locks.target.partition}`, errorCode, errorMessage);
    this.#host.routes.forget(locks.target, this.#address);
    // Kafka sets a group's partitions up before it assigns them, and has no better code for a fetch until then.
    if (errorCode === ErrorCode.UNKNOWN_SERVER_ERROR && !this.#host.membership.hasBeenAssigned) return;
    if (DEPOSED.includes(errorCode)) locks.lose(error.message);
    else if (errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) this.#host.report(error);
  }

  async #probe(): Promise<void> {
    if (this.#isProbing) return;
    this.#isProbing = true;
    if (await this.#prober.askOnce(this.#leader, PROBE, REQUEST_TIMEOUT_MS).catch(() => false))
      this.#heardTick = this.#ticks;
    this.#isProbing = false;
  }

  #fail(error: Error): void {
    if (this.isClosed) return;
    this.close();
    for (const target of this.targets) this.#host.routes.forget(target, this.#address);
    if (isFinalError(error)) this.#pausedUntilMs = this.#nowMs + REJECTED_PAUSE_MS;
    if (!this.hasLocks)
      this.#host.report(
        new Error(`Fetching from ${this.#address} failed, and is retried. ${error.message}`, { cause: error }),
      );
    for (const locks of this.#partitions.values()) locks.lose(error.message);
  }
}

function keyOf({ topicId, partition }: Target): string {
  return `${topicId} ${partition}`;
}
