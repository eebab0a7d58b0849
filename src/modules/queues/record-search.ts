/** Acquires the records of one ShareFetch from the partitions of its session, and waits for them if there are none. */

import { responseLimit } from '../../broker/handlers/fetch/response-limit.ts';
import type { RequestContext } from '../../broker/network/dispatch.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { SHARE_GROUPS_PER_PARTITION_MAX } from '../../broker/partition/shares/partition-shares.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { ACQUIRE_MODE, NORMAL_RANK, type ShareFetchRequest } from '../../kafka-protocol/messages/share-fetch.ts';
import type { Verdict } from '../groups/share/refuse-share-group.ts';
import type { ShareTarget } from '../groups/share/share-calls.ts';
import { byPriority, rankOf } from './by-priority.ts';
import { type Delivery, FetchLimit } from './delivery.ts';
import type { FetchingMember, SharePartition } from './share-partition.ts';
import type { ShareServices } from './share-services.ts';
import { keyOf, type ShareSession } from './share-sessions.ts';

/** How long a fetch waits beyond its time for records that are being read from the local disk. */
const READ_GRACE_MS = 500;
/** Only waiting fetches get permits, so one that lacks nothing else waits at least this long. */
const PERMIT_WAIT_MS = 200;
/** Java's client throws on all codes that would fit better. */
const NO_ROOM: Verdict = {
  errorCode: ErrorCode.UNKNOWN_SERVER_ERROR,
  errorMessage: `The partition has reached its limit of ${SHARE_GROUPS_PER_PARTITION_MAX} share groups. Delete one that is no longer used`,
};

export interface Acquired {
  readonly share: SharePartition;
  readonly delivery: Delivery;
  readonly records: readonly Uint8Array[];
  /** The response memory that the records have taken. */
  readonly sizeBytes: number;
}

interface Partitions {
  partitionOf(target: ShareTarget): Partition | ErrorCode;
  report(target: ShareTarget, verdict: Verdict): void;
}

/** `done`: there is something to respond with. */
type State = 'done' | 'reading' | 'empty';

export class RecordSearch {
  readonly #services: ShareServices;
  readonly #session: ShareSession;
  readonly #context: RequestContext;
  readonly #request: ShareFetchRequest;
  readonly #partitions: Partitions;
  readonly #isWatch: boolean;
  readonly #acquired: Acquired[] = [];
  #shares: readonly SharePartition[] = [];
  #state: State = 'empty';

  constructor(
    services: ShareServices,
    session: ShareSession,
    context: RequestContext,
    request: ShareFetchRequest,
    partitions: Partitions,
  ) {
    this.#services = services;
    this.#session = session;
    this.#context = context;
    this.#request = request;
    this.#partitions = partitions;
    this.#isWatch = session.isWorker && request.maxRecords === 0;
    if (!this.#isWatch) session.fetches++;
  }

  /** Takes its part of the records that so many fetches wait for. Returns whether the search is over. */
  tryNow(rivals = 1): boolean {
    if (this.#request.maxRecords <= 0 && !this.#isWatch) return false;
    const hasErrors = !this.#findShares();
    const state = this.#isWatch ? this.#watch() : this.#acquire(rivals);
    this.#state = hasErrors ? 'done' : state;
    return this.#state === 'done';
  }

  /** Waits until the search is over, its time is up, or `end` has settled. */
  async wait(end: Promise<unknown> | undefined): Promise<readonly Acquired[]> {
    const maxWaitMs = Math.max(this.#request.maxWaitMs, this.#lacksPermits() ? PERMIT_WAIT_MS : 0);
    if (this.#state !== 'done' && maxWaitMs > 0) {
      const interrupted = this.#session.isWorker ? this.#context.untilAwaited?.() : undefined;
      await this.#waitWhile(['empty', 'reading'], maxWaitMs, end ?? interrupted);
    }
    if (this.#state === 'reading' && !this.#context.isClosed) await this.#waitWhile(['reading'], READ_GRACE_MS);
    return this.#acquired;
  }

  /** What the member's next fetch would find. */
  remaining(): { readonly hasRecords: boolean; readonly hasSuspects: boolean; readonly rank: number } {
    const shares = this.#shares.filter(({ host }) => host.isCurrent());
    const ranks = shares.filter((share) => this.#availableIn(share) > 0).map(rankOf);
    return {
      hasRecords: ranks.length > 0,
      rank: ranks.length > 0 ? Math.min(...ranks) : NORMAL_RANK,
      hasSuspects: shares.some((share) => share.hasSuspects && this.#takesRetries(share)),
    };
  }

  #waitWhile(states: readonly State[], waitMs: number, end?: Promise<unknown>): Promise<void> {
    const { shares, timers } = this.#services;
    const { groupId, targets } = this.#session;
    return new Promise((resolve) => {
      const finish = (): void => {
        for (const undo of undos.splice(0)) undo();
        resolve();
      };
      const retry = (rivals: number): void => {
        this.tryNow(rivals);
        if (!states.includes(this.#state)) finish();
      };
      const timer = timers.after(waitMs, finish);
      const undos = [
        () => timer.cancel(),
        this.#context.onClosed(finish),
        shares.fetches.add(groupId, {
          targets,
          isWatch: this.#isWatch,
          slots: this.#isWatch ? 1 : Math.max(0, this.#request.maxRecords),
          readyIn: (share) => (targets.has(keyOf(share.host.log)) ? this.#readyIn(share) : 0),
          retry,
        }),
      ];
      shares.permits.of(groupId)?.review();
      void end?.then(finish, finish);
    });
  }

  /** Returns false if a partition has an error. Each fetch of a session begins at another partition. */
  #findShares(): boolean {
    const { shares } = this.#services;
    const { groupId, fetches } = this.#session;
    const targets = [...this.#session.targets.values()];
    const found: SharePartition[] = [];
    let isFine = true;
    for (let at = 0; at < targets.length; at++) {
      const target = targets[(fetches + at) % targets.length]!;
      const log = this.#partitions.partitionOf(target);
      if (typeof log === 'number') {
        this.#partitions.report(target, { errorCode: log });
        isFine = false;
        continue;
      }
      const share = shares.find(log, groupId);
      if (this.#session.isWorker) share?.host.addTrait('hasWorkers');
      if (share !== undefined) found.push(share);
      else if (!shares.start(log, groupId)) this.#partitions.report(target, NO_ROOM);
    }
    this.#shares = found;
    return isFine;
  }

  #watch(): State {
    return this.remaining().hasRecords ? 'done' : 'empty';
  }

  #acquire(rivals: number): State {
    const { maxRecords, maxBytes, shareAcquireMode } = this.#request;
    const isExact = shareAcquireMode === ACQUIRE_MODE.recordLimit;
    const recordsMax = isExact && rivals > 1 ? Math.min(maxRecords, this.#equalPart(rivals)) : maxRecords;
    const limit = new FetchLimit(recordsMax, responseLimit(this.#services, this.#context, maxBytes), isExact);
    for (const share of byPriority(this.#shares, this.#session.fetches)) {
      if (!limit.isOpen) break;
      const delivery = share.acquire(this.#memberAt(share), limit);
      if (delivery === undefined) continue;
      if (delivery.ranges.some(({ value }) => value > 0))
        this.#session.streak.retriedMs = share.host.clock.monotonicMs();
      const records = delivery.records();
      const sizeBytes = records.reduce((sum, piece) => sum + piece.length, 0);
      this.#acquired.push({ share, delivery, records, sizeBytes });
      this.#services.responseMemory.take(sizeBytes);
    }
    if (this.#acquired.length > 0) return 'done';
    return limit.isReading ? 'reading' : 'empty';
  }

  #equalPart(rivals: number): number {
    const available = this.#shares.reduce((sum, share) => sum + this.#availableIn(share), 0);
    return Math.max(1, Math.ceil(available / rivals));
  }

  #availableIn(share: SharePartition): number {
    return share.available(this.#takesRetries(share));
  }

  #readyIn(share: SharePartition): number {
    const { takesRetries, takesSuspect } = this.#memberAt(share);
    return share.ready(takesRetries) + Number(takesSuspect);
  }

  #lacksPermits(): boolean {
    if (this.#isWatch || this.#state === 'done') return false;
    return this.#shares.some((share) => share.permits.areNeeded && !share.permits.isPaused && this.#readyIn(share) > 0);
  }

  #memberAt(share: SharePartition): FetchingMember {
    const { memberId, isWorker } = this.#session;
    const takesRetries = this.#takesRetries(share);
    return {
      memberId,
      isWorker,
      takesRetries,
      takesSuspect: takesRetries && share.hasSuspects && this.#takesSuspect(),
    };
  }

  /** A member gets one suspect at a time. Only a worker can tell whether it has one from another broker. */
  #takesSuspect(): boolean {
    const { groupId, memberId, isWorker } = this.#session;
    if (isWorker) return this.#request.worker.takesSuspect;
    return !this.#services.shares.ofGroup(groupId).some(({ locks }) => locks.hasSuspectOf(memberId));
  }

  #takesRetries({ host, retriesSinceMs }: SharePartition): boolean {
    const { isWorker, streak } = this.#session;
    if (!isWorker || !streak.isFailing || retriesSinceMs === undefined) return true;
    const isItsTurn = host.clock.monotonicMs() >= streak.turnMs(retriesSinceMs);
    return isItsTurn || !this.#services.sessions.hasBetterThan(this.#session, host.log);
  }
}
