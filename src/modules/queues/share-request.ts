/** One ShareFetch or ShareAcknowledge within its session: the work on each partition, and the response. */

import { responseLimit } from '../../broker/handlers/fetch/response-limit.ts';
import type { HandlerServices } from '../../broker/handlers/handler-services.ts';
import { confirmed, endpointsOf, otherLeaderHint } from '../../broker/handlers/partition-access.ts';
import type { RequestContext } from '../../broker/network/dispatch.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { SHARE_GROUPS_PER_PARTITION_MAX } from '../../broker/partition/shares/partition-shares.ts';
import { TOPIC } from '../../broker/security/rights.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import {
  ACQUIRE_MODE,
  type AcknowledgementBatch,
  type ShareFetchRequest,
  type ShareFetchResponse,
} from '../../kafka-protocol/messages/share-fetch.ts';
import { groupBy } from '../../std/group-by.ts';
import type { Verdict } from '../groups/share/refuse-share-group.ts';
import type { ShareTarget } from '../groups/share/share-calls.ts';
import { parseAcknowledgements } from './acknowledgements.ts';
import { Allowance, type Delivery } from './delivery.ts';
import type { LedShares } from './led-shares.ts';
import type { SharePartition } from './share-partition.ts';
import { keyOf, type ShareSession, type ShareSessions } from './share-sessions.ts';

/** How long a fetch waits beyond its time for records that are being read from the local disk. */
const READ_GRACE_MS = 500;
const NO_LEADER = { leaderId: -1, leaderEpoch: -1 };
/** Java's client throws on all codes that would fit better. */
const NO_ROOM: Verdict = {
  errorCode: ErrorCode.UNKNOWN_SERVER_ERROR,
  errorMessage: `The partition has reached its limit of ${SHARE_GROUPS_PER_PARTITION_MAX} share groups. Delete one that is no longer used`,
};

export interface ShareServices
  extends Pick<HandlerServices, 'cluster' | 'config' | 'timers' | 'records' | 'responseMemory'> {
  readonly shares: LedShares;
  readonly sessions: ShareSessions;
}

export interface AcknowledgedTarget extends ShareTarget {
  readonly batches: readonly AcknowledgementBatch[];
}

type PartitionResponse = ShareFetchResponse['responses'][number]['partitions'][number];

interface Acquired {
  readonly share: SharePartition;
  readonly delivery: Delivery;
  readonly records: readonly Uint8Array[];
  /** The result of acknowledgements that went to the same partition at the moment of the acquisition. */
  readonly verdict: Promise<Verdict> | undefined;
}

export class ShareRequest {
  readonly #services: ShareServices;
  readonly #session: ShareSession;
  readonly #context: RequestContext;
  readonly #responses = new Map<string, PartitionResponse & { readonly topicId: string }>();
  readonly #acquired: Acquired[] = [];
  readonly #verdicts = new Map<SharePartition, Promise<Verdict>>();

  constructor(services: ShareServices, session: ShareSession, context: RequestContext) {
    this.#services = services;
    this.#session = session;
    this.#context = context;
  }

  /** Adds to the partition's part of the response. */
  report(target: ShareTarget, fields: Partial<PartitionResponse> = {}): void {
    const known = this.#responses.get(keyOf(target)) ?? {
      topicId: target.topicId,
      partitionIndex: target.partition,
      currentLeader: NO_LEADER,
      errorCode: ErrorCode.NONE,
      acknowledgeErrorCode: ErrorCode.NONE,
      records: [],
      acquiredRecords: [],
    };
    this.#responses.set(keyOf(target), Object.assign(known, fields));
  }

  /** The locks are given up before this returns its promise. */
  async acknowledge(target: AcknowledgedTarget, mayRenew: boolean): Promise<Verdict> {
    const log = this.#partitionOf(target);
    if (typeof log === 'number') return { errorCode: log };
    const acknowledgements = parseAcknowledgements(target.batches, mayRenew);
    if (typeof acknowledgements === 'string')
      return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: acknowledgements };
    if (acknowledgements.length === 0) return { errorCode: ErrorCode.NONE };
    const share = this.#services.shares.find(log, this.#session.groupId);
    if (share === undefined) return { errorCode: ErrorCode.INVALID_RECORD_STATE };
    const verdict = share.acknowledge(this.#session.memberId, acknowledgements);
    this.#verdicts.set(share, verdict);
    return verdict;
  }

  /** The wait for records ends once the request's acknowledgements are applied, so as not to delay their results. */
  async fetch(request: ShareFetchRequest, acknowledged: Promise<unknown> | undefined): Promise<void> {
    const { responseMemory } = this.#services;
    await this.#awaitRecords(request, acknowledged);
    const [isConfirmed] = await Promise.all([Promise.all(this.#acquired.map(isFromLeader)), acknowledged]);
    for (const [at, each] of this.#acquired.entries()) {
      responseMemory.release(bytesOf(each));
      if (isConfirmed[at] && this.#mayDeliver(each.share)) this.#deliver(each);
      else each.share.giveBack(each.delivery);
    }
  }

  response(): ShareFetchResponse {
    const { cluster, shares } = this.#services;
    const hinted = new Set<number>();
    for (const each of this.#responses.values()) {
      if (![each.errorCode, each.acknowledgeErrorCode].includes(ErrorCode.NOT_LEADER_OR_FOLLOWER)) continue;
      const currentLeader = otherLeaderHint(cluster, cluster.image.topicById(each.topicId), each.partitionIndex);
      if (currentLeader === undefined) continue;
      Object.assign(each, { currentLeader });
      hinted.add(currentLeader.leaderId);
    }
    const byTopic = groupBy(this.#responses.values(), ({ topicId }) => topicId);
    return {
      errorCode: ErrorCode.NONE,
      acquisitionLockTimeoutMs: shares.configsOf(this.#session.groupId)['share.record.lock.duration.ms'],
      responses: Array.from(byTopic, ([topicId, partitions]) => ({ topicId, partitions })),
      nodeEndpoints: endpointsOf(cluster, hinted, this.#context.listener),
    };
  }

  async #awaitRecords(request: ShareFetchRequest, acknowledged: Promise<unknown> | undefined): Promise<void> {
    const { shares, timers } = this.#services;
    this.#session.fetches++;
    let state = this.#acquire(request);
    this.#verdicts.clear();
    const waitWhile = (states: readonly (typeof state)[], waitMs: number, end?: Promise<unknown>): Promise<void> =>
      new Promise((resolve) => {
        const finish = (): void => {
          for (const undo of undos.splice(0)) undo();
          resolve();
        };
        const timer = timers.after(waitMs, finish);
        const undos = [
          () => timer.cancel(),
          this.#context.onClosed(finish),
          shares.wait(this.#session.groupId, (log) => {
            if (this.#session.targets.has(keyOf(log))) state = this.#acquire(request);
            if (!states.includes(state)) finish();
          }),
        ];
        void end?.then(finish, finish);
      });
    if (state !== 'done' && request.maxWaitMs > 0)
      await waitWhile(['empty', 'reading'], request.maxWaitMs, acknowledged);
    if (state === 'reading' && !this.#context.isClosed) await waitWhile(['reading'], READ_GRACE_MS);
  }

  /** `done`: there are records or errors to respond with. */
  #acquire({ maxRecords, maxBytes, shareAcquireMode }: ShareFetchRequest): 'done' | 'reading' | 'empty' {
    const { shares, responseMemory } = this.#services;
    const { groupId, memberId, fetches } = this.#session;
    const bytesMax = responseLimit(this.#services, this.#context, maxBytes);
    const allowance = new Allowance(maxRecords, bytesMax, shareAcquireMode === ACQUIRE_MODE.recordLimit);
    const targets = [...this.#session.targets.values()];
    let hasFailed = false;
    for (let at = 0; at < targets.length && allowance.isOpen; at++) {
      const target = targets[(fetches + at) % targets.length]!;
      const log = this.#partitionOf(target);
      if (typeof log === 'number') {
        this.report(target, { errorCode: log });
        hasFailed = true;
        continue;
      }
      const share = shares.find(log, groupId);
      if (share === undefined && !shares.start(log, groupId)) this.report(target, NO_ROOM);
      const delivery = share?.acquire(memberId, allowance);
      if (share === undefined || delivery === undefined) continue;
      this.#acquired.push({ share, delivery, records: delivery.records(), verdict: this.#verdicts.get(share) });
      responseMemory.take(bytesOf(this.#acquired.at(-1)!));
    }
    if (hasFailed || this.#acquired.length > 0) return 'done';
    return allowance.isReading ? 'reading' : 'empty';
  }

  #mayDeliver({ host }: SharePartition): boolean {
    return host.isCurrent() && !this.#context.isClosed && this.#services.sessions.isOpen(this.#session);
  }

  #deliver(acquired: Acquired): void {
    const { share, delivery, records } = acquired;
    share.deliver(delivery, this.#session.memberId);
    const acquiredRecords = delivery.ranges.map(({ from, to, value }) => ({
      firstOffset: from,
      lastOffset: to - 1,
      deliveryCount: value + 1,
    }));
    this.report(share.host.log, { errorCode: ErrorCode.NONE, errorMessage: null, records, acquiredRecords });
    this.#services.records.recordBytesOut += bytesOf(acquired);
  }

  #partitionOf(target: ShareTarget): Partition | ErrorCode {
    const topic = this.#services.cluster.image.topicById(target.topicId);
    if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
    return this.#context.isAllowed(TOPIC.read, topic.name)
      ? this.#services.shares.partitionOf(target)
      : TOPIC.read.errorCode;
  }
}

/**
 * A deposed leader would deliver records that its successor has seen accepted. Acknowledgements succeed only with a
 * quorum, so they save the round trip.
 */
async function isFromLeader({ share, verdict }: Acquired): Promise<boolean> {
  return (await verdict)?.errorCode === ErrorCode.NONE || confirmed(share.host.log);
}

function bytesOf({ records }: Acquired): number {
  return records.reduce((sum, piece) => sum + piece.length, 0);
}
