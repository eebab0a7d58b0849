/**
 * The share session with one leader. It claims each partition before it fetches from it, so that worker and leader
 * agree on the leases, whichever responses were lost before.
 */
import { addressOf, type Endpoint, isFinalError } from '../client/kafka-client.ts';
import { expectNone, RequestError } from '../client/request-error.ts';
import type { Routes, Target } from '../client/routes.ts';
import type { DecodedResponseOf, EncodableRequestOf } from '../kafka-protocol/api.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import {
  ACQUIRE_MODE,
  type LockedRange,
  NORMAL_RANK,
  SHARE_SESSION_EPOCH,
  shareAcknowledgeApi,
  shareFetchApi,
} from '../kafka-protocol/messages/share-fetch.ts';
import type { LogRecord } from '../kafka-protocol/records.ts';
import { assert } from '../std/assert.ts';
import type { Clock } from '../std/environment.ts';
import type { Clients } from './clients.ts';
import { LeaderLink } from './leader-link.ts';
import { RENEWAL_MS_MAX, renewalIntervalMs } from './lock-times.ts';
import type { Member, Membership } from './membership.ts';
import { outageError } from './outage-error.ts';
import type { Batch, Lock, LockTerms, PartitionLocks } from './partition-locks.ts';
import type { GroupRules } from './prepare-queue.ts';

const REQUEST_TIMEOUT_MS = 30_000;
const REJECTED_PAUSE_MS = 1000;
const FETCH_BYTES = 8 * 2 ** 20;
const INT32_MAX = 2 ** 31 - 1;
const DEPOSED: readonly number[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
];

export interface SessionHost extends Member {
  readonly clock: Clock;
  readonly rules: GroupRules;
  readonly membership: Membership;
  readonly routes: Routes;
  readonly clients: Clients;
  readonly locksOf: (target: Target) => PartitionLocks;
  readonly run: (lock: Lock, record: LogRecord) => void;
  readonly wake: () => void;
}

/** A fetch without slots only waits until the broker has records. */
export interface Fetch {
  readonly slots: number;
  readonly waitMs: number;
  readonly takesSuspect: boolean;
}

/** A partition's part of a request. */
interface Part {
  readonly locks: PartitionLocks;
  readonly batches?: readonly Batch[];
  readonly claimed?: readonly LockedRange[];
}

type Verdict = { readonly errorCode: number; readonly errorMessage: string | null };
type Fetched = DecodedResponseOf<typeof shareFetchApi>['responses'][number]['partitions'][number];

const NO_FETCH: Fetch = { slots: 0, waitMs: 0, takesSuspect: false };

export class LeaderSession {
  /** What the fetch in flight may bring. */
  expected = NO_FETCH;
  /** The broker knows the worker's extensions of the protocol. */
  givesLeases = false;
  /** Whether the broker has more records. Without leases, whether the last fetch brought any. */
  hasRecords = false;
  /** The highest priority among those records, from 0 for `high`. */
  rank = NORMAL_RANK;
  /** The fetches from leaders with a higher priority since this one's last. */
  passes = 0;
  hasSuspects = false;
  fetchedMs = Number.NEGATIVE_INFINITY;
  /** Like `fetchedMs`, but a fetch without slots counts too. */
  askedMs = Number.NEGATIVE_INFINITY;
  isClosed = false;
  readonly #address: string;
  readonly #host: SessionHost;
  readonly #link: LeaderLink;
  /** The partitions that the broker has in the session. */
  #subscribed = new Set<PartitionLocks>();
  #epoch: number = SHARE_SESSION_EPOCH.open;
  #lockMs: number;
  #deliveryLimit: number;
  /** When the request in flight was sent. Undefined if there is none. */
  #sentMs: number | undefined;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  #hasOpened = false;

  constructor(leader: Endpoint, host: SessionHost) {
    this.#address = addressOf(leader);
    this.#host = host;
    this.#lockMs = host.rules.lockMs;
    this.#deliveryLimit = host.rules.deliveryLimit;
    this.#link = new LeaderLink(leader, host.clients, (error) => {
      // A request in flight fails by itself, and knows the cause better.
      if (this.#sentMs === undefined) this.#abandon(error);
    });
    void this.#request(() => this.#open());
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
    return this.#link.isLate;
  }

  get isResponsive(): boolean {
    return this.#hasOpened && !this.isClosed && !this.#link.isSilent;
  }

  get hasLocks(): boolean {
    return this.#owned.some(({ size }) => size > 0);
  }

  /** Closing a silent connection could end its locks, so it stays until they have ended or can move elsewhere. */
  tick(): void {
    if (this.isClosed) return;
    this.#link.tick();
    if (this.isLate && this.targets.length === 0 && !this.hasLocks) this.close();
    if (!this.#link.isSilent) return;
    const fail = (): void => this.#fail(new Error(`The broker at ${this.#address} is not responding`));
    this.expected = { ...this.expected, slots: 0 };
    if (!this.#owned.some((locks) => locks.has(({ times }) => times.expiresMs > this.#nowMs))) fail();
    else if (this.givesLeases || !this.#hasOpened)
      void this.#link.isOutdated().then((isOutdated) => isOutdated && fail());
  }

  /** Sends what is due, and the fetch with it. A claim or a renewal cannot be combined with a fetch. */
  send(fetch: Fetch | undefined): void {
    if (this.#unclaimed.length > 0) return void this.#request(() => this.#claim());
    const nowMs = this.#nowMs;
    const busy = this.#owned.filter(({ size }) => size > 0);
    const isRenewal = busy.some((locks) =>
      locks.has(({ outcome, times }) => outcome === undefined && times.renewAtMs <= nowMs),
    );
    const renewUpToMs = isRenewal ? nowMs + renewalIntervalMs(this.#lockMs) / 2 : Number.NEGATIVE_INFINITY;
    const parts = busy
      .map((locks) => ({ locks, batches: locks.nextAcknowledgements(renewUpToMs) }))
      .filter(({ batches }) => batches.length > 0);
    if (fetch !== undefined && !isRenewal) void this.#request(() => this.#fetch(parts, fetch));
    else if (parts.length > 0) void this.#request(() => this.#acknowledge(parts, isRenewal));
  }

  /** Ends the wait of the fetch in flight if something has to be sent, or if the fetch is `unwanted`. */
  hurry(isUnwanted: boolean): void {
    if (!this.givesLeases || !this.#link.mayInterrupt) return;
    const nowMs = this.#nowMs;
    const isDue = ({ outcome, times }: Lock): boolean => outcome !== undefined || times.renewAtMs <= nowMs;
    if (isUnwanted || this.#unclaimed.length > 0 || this.#owned.some((locks) => locks.has(isDue)))
      this.#link.interrupt();
  }

  close(reason = 'The session was closed'): void {
    this.isClosed = true;
    this.expected = NO_FETCH;
    this.#link.close();
    for (const locks of this.#owned) locks.disown(reason);
  }

  get #nowMs(): number {
    return this.#host.clock.monotonicMs();
  }

  get #owned(): PartitionLocks[] {
    return [...this.#subscribed].filter(({ owner }) => owner === this);
  }

  get #unclaimed(): PartitionLocks[] {
    return this.targets.map(this.#host.locksOf).filter(({ owner }) => owner !== this);
  }

  /** A request may take almost as long as a lock. The rest is needed to claim the leases on another connection. */
  get #timeoutMs(): number {
    return Math.max(REQUEST_TIMEOUT_MS, this.#lockMs - 2 * RENEWAL_MS_MAX);
  }

  get #terms(): LockTerms {
    return {
      sentMs: this.#sentMs!,
      durationMs: this.#lockMs,
      mayRenew: this.#host.rules.mayRenew,
      isLease: this.givesLeases,
      deliveryLimit: this.#deliveryLimit,
    };
  }

  async #request(exchange: () => Promise<unknown>): Promise<void> {
    assert(this.#sentMs === undefined, 'A share session would have two requests in flight');
    this.#sentMs = this.#nowMs;
    await exchange().catch((error: Error) => this.#fail(error));
    this.#sentMs = undefined;
    this.#host.wake();
  }

  async #open(): Promise<void> {
    await this.#link.connect();
    if (this.isClosed) return;
    this.#sentMs = this.#nowMs;
    await this.#claim();
    if (!this.givesLeases) {
      // Only closing the session frees the locks of an earlier connection whose end this broker has missed.
      const body = { ...this.#bodyWith([]), shareSessionEpoch: SHARE_SESSION_EPOCH.close };
      await this.#link.ask({ api: shareAcknowledgeApi, body }, this.#timeoutMs);
      this.#epoch = SHARE_SESSION_EPOCH.open;
    }
    this.#hasOpened = true;
  }

  async #claim(): Promise<void> {
    const parts = this.#unclaimed.map((locks) => ({ locks, claimed: locks.claim(this) }));
    const results = await this.#sendFetch(parts, NO_FETCH);
    for (const { locks } of parts.filter((part) => part.locks.owner === this))
      locks.confirmClaim(results.get(locks)?.keptRecords ?? [], this.#terms, this.#nowMs);
  }

  async #fetch(parts: readonly Part[], fetch: Fetch): Promise<void> {
    this.askedMs = this.#nowMs;
    if (fetch.slots > 0) this.fetchedMs = this.#nowMs;
    const results = await this.#sendFetch(
      parts,
      parts.length > 0 && this.givesLeases ? { ...fetch, waitMs: 0 } : fetch,
    );
    const terms = this.#terms;
    for (const [locks, each] of results) {
      if (locks.owner !== this) continue;
      locks.confirm(each.acknowledgeErrorCode, each.acknowledgeErrorMessage, terms);
      for (const [lock, record] of locks.acquire(each, terms)) this.#host.run(lock, record);
      if (!this.givesLeases) this.hasRecords ||= each.acquiredRecords.length > 0;
    }
    if (!this.hasRecords) for (const locks of this.#subscribed) locks.forgetBatches();
  }

  async #sendFetch(parts: readonly Part[], fetch: Fetch): Promise<Map<PartitionLocks, Fetched>> {
    const { slots, takesSuspect } = fetch;
    // The wait counts against the locks that the fetch brings.
    const waitMs = Math.min(fetch.waitMs, slots > 0 ? Math.floor(renewalIntervalMs(this.#lockMs)) : Infinity);
    const known = this.#epoch === SHARE_SESSION_EPOCH.open ? new Set<PartitionLocks>() : this.#subscribed;
    const named = new Set(parts.map(({ locks }) => locks));
    const wanted = new Set([...this.#owned, ...named]);
    const added = [...wanted].filter((locks) => !known.has(locks) && !named.has(locks));
    const forgotten = [...known].filter((locks) => !wanted.has(locks)).map(({ target }) => target);
    this.#subscribed = wanted;
    this.expected = fetch;
    const body = {
      ...this.#bodyWith([...parts, ...added.map((locks) => ({ locks }))]),
      maxWaitMs: waitMs,
      minBytes: 1,
      maxBytes: FETCH_BYTES,
      maxRecords: slots,
      batchSize: Math.max(1, slots),
      shareAcquireMode: ACQUIRE_MODE.recordLimit,
      forgottenTopicsData: forgotten.map(({ topicId, partition }) => ({ topicId, partitions: [partition] })),
      worker: { takesLeases: true, takesSuspect },
    };
    const response = await this.#link.ask({ api: shareFetchApi, body, waitMs }, this.#timeoutMs);
    const results = this.#partitionsOf(response);
    const { leaseMs, deliveryLimit, hasRecords, hasSuspects, rank } = response.worker;
    this.expected = NO_FETCH;
    this.givesLeases = leaseMs > 0;
    this.hasRecords = hasRecords;
    this.rank = rank;
    this.hasSuspects = hasSuspects;
    this.#lockMs = leaseMs || response.acquisitionLockTimeoutMs || this.#lockMs;
    this.#deliveryLimit = deliveryLimit || this.#deliveryLimit;
    for (const [locks, each] of results) {
      const { acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: errorMessage } = each;
      if (DEPOSED.includes(errorCode)) this.#dropPartition(locks, { errorCode, errorMessage });
      else if (each.errorCode !== ErrorCode.NONE) {
        locks.confirm(errorCode, errorMessage, this.#terms);
        this.#dropPartition(locks, each);
      }
    }
    return results;
  }

  async #acknowledge(parts: readonly Part[], isRenewAck: boolean): Promise<void> {
    const body = { ...this.#bodyWith(parts), isRenewAck };
    const response = await this.#link.ask({ api: shareAcknowledgeApi, body }, this.#timeoutMs);
    for (const [locks, each] of this.#partitionsOf(response)) {
      if (DEPOSED.includes(each.errorCode)) this.#dropPartition(locks, each);
      else locks.confirm(each.errorCode, each.errorMessage, this.#terms);
    }
  }

  #bodyWith(parts: readonly Part[]): EncodableRequestOf<typeof shareAcknowledgeApi> {
    const topics = Array.from(
      Map.groupBy(parts, ({ locks }) => locks.target.topicId),
      ([topicId, same]) => ({
        topicId,
        partitions: same.map(({ locks, batches = [], claimed = null }) => ({
          partitionIndex: locks.target.partition,
          acknowledgementBatches: batches,
          claimedRecords: claimed,
          claimEpoch: (claimed && this.#host.routes.of(locks.target.partition)?.leaderEpoch) ?? -1,
        })),
      }),
    );
    return { groupId: this.#host.groupId, memberId: this.#host.memberId, shareSessionEpoch: this.#epoch, topics };
  }

  /** Returns the results of the partitions that the session still owns. It advances the epoch, or throws if the session has ended. */
  #partitionsOf<Result extends { partitionIndex: number }>(
    response: Verdict & {
      throttleTimeMs: number;
      responses: readonly { topicId: string; partitions: readonly Result[] }[];
    },
  ): Map<PartitionLocks, Result> {
    expectNone(`The share session at ${this.#address}`, response.errorCode, response.errorMessage);
    this.#epoch = (this.#epoch % INT32_MAX) + 1;
    this.#pausedUntilMs = this.#nowMs + response.throttleTimeMs;
    const results = response.responses.flatMap(({ topicId, partitions }) =>
      partitions.map((each) => [this.#host.locksOf({ topicId, partition: each.partitionIndex }), each] as const),
    );
    return new Map(results.filter(([{ owner }]) => owner === this));
  }

  #dropPartition(locks: PartitionLocks, { errorCode, errorMessage }: Verdict): void {
    const error = new RequestError(`Partition ${this.#host.topic}-${locks.target.partition}`, errorCode, errorMessage);
    const isDeposed = DEPOSED.includes(errorCode);
    this.#host.routes.forget(locks.target, this.#address);
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_ID) locks.lose(error.message);
    if (isDeposed || this.givesLeases || locks.size === 0) locks.disown(error.message);
    // The partition stays in the session for the sake of its locks, and would fail each fetch at once.
    else this.#pausedUntilMs = this.#nowMs + REJECTED_PAUSE_MS;
    // Kafka sets a group's partitions up before it assigns them, and has no better code for a fetch until then.
    const isEarly = errorCode === ErrorCode.UNKNOWN_SERVER_ERROR && !this.#host.membership.hasBeenAssigned;
    if (!isDeposed && !isEarly) this.#host.report(error);
  }

  #fail(error: Error): void {
    if (this.isClosed) return;
    if (isFinalError(error)) this.#pausedUntilMs = this.#nowMs + REJECTED_PAUSE_MS;
    // Locks that are no leases end with the session, and their report has the cause.
    if (this.givesLeases || !this.hasLocks) this.#host.report(outageError(`fetch jobs from ${this.#address}`, error));
    this.#abandon(error);
  }

  #abandon(error: Error): void {
    if (this.isClosed) return;
    this.close(error.message);
    for (const target of this.targets) this.#host.routes.forget(target, this.#address);
  }
}
