/** One ShareFetch or ShareAcknowledge within its session: the work on each partition, and the response. */

import { confirmed, endpointsOf, otherLeaderHint } from '../../broker/handlers/partition-access.ts';
import type { RequestContext } from '../../broker/network/dispatch.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import { TOPIC } from '../../broker/security/rights.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type {
  AcknowledgementBatch,
  LockedRange,
  ShareFetchRequest,
  ShareFetchResponse,
} from '../../kafka-protocol/messages/share-fetch.ts';
import type { Verdict } from '../groups/share/refuse-share-group.ts';
import type { ShareTarget } from '../groups/share/share-calls.ts';
import { parseAcknowledgements } from './acknowledgements.ts';
import { leaseMs } from './record-locks.ts';
import { type Acquired, RecordSearch } from './record-search.ts';
import { deliveryLimit } from './retry-rules.ts';
import type { SharePartition } from './share-partition.ts';
import type { ShareServices } from './share-services.ts';
import { keyOf, type ShareSession } from './share-sessions.ts';

const NO_LEADER = { leaderId: -1, leaderEpoch: -1 };

export interface AcknowledgedTarget extends ShareTarget {
  readonly batches: readonly AcknowledgementBatch[];
  readonly claimed: readonly LockedRange[] | null;
  /** It is -1 if the worker has not named one. */
  readonly claimEpoch: number;
}

type PartitionResponse = ShareFetchResponse['responses'][number]['partitions'][number];

export class ShareRequest {
  readonly #services: ShareServices;
  readonly #session: ShareSession;
  readonly #context: RequestContext;
  readonly #responses = new Map<string, PartitionResponse & { readonly topicId: string }>();
  readonly #verdicts = new Map<SharePartition, Promise<Verdict>>();
  #worker: ShareFetchResponse['worker'];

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
    const { groupId, memberId, isWorker, streak } = this.#session;
    const log = this.#partitionOf(target);
    if (typeof log === 'number') return { errorCode: log };
    const acknowledgements = parseAcknowledgements(target.batches, mayRenew);
    if (typeof acknowledgements === 'string')
      return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: acknowledgements };
    if (acknowledgements.length === 0) return { errorCode: ErrorCode.NONE };
    const share = this.#services.shares.find(log, groupId);
    // The next ready leader may have the worker's leases.
    if (share === undefined)
      return { errorCode: isWorker ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.INVALID_RECORD_STATE };
    // The request may be from before the last election, and mean an earlier attempt.
    if (isWorker && acknowledgements.some((each) => share.locks.hasUnclaimed(memberId, each)))
      return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
    streak.note(acknowledgements);
    const verdict = share.acknowledge(memberId, acknowledgements);
    this.#verdicts.set(share, verdict);
    return verdict;
  }

  async claim(target: AcknowledgedTarget, claimed: readonly LockedRange[]): Promise<void> {
    const kept = await this.#keptOf(target, claimed);
    this.report(target, typeof kept === 'number' ? { acknowledgeErrorCode: kept } : { keptRecords: kept });
  }

  /** The wait for records ends once the request's acknowledgements are applied, so as not to delay their results. */
  async fetch(request: ShareFetchRequest, acknowledged: Promise<unknown> | undefined): Promise<void> {
    const { responseMemory, shares } = this.#services;
    const search = new RecordSearch(this.#services, this.#session, this.#context, request, {
      partitionOf: (target) => this.#partitionOf(target),
      report: (target, verdict) => this.report(target, verdict),
    });
    // Acknowledgements vouch for the leader only if they were made at the moment of the acquisition.
    if (!search.tryNow()) this.#verdicts.clear();
    const acquired = await search.wait(acknowledged);
    const storedMs = leaseMs(shares.configsOf(this.#session.groupId));
    const [isConfirmed] = await Promise.all([
      Promise.all(acquired.map((each) => this.#isFromLeader(each))),
      acknowledged,
    ]);
    for (const [at, each] of acquired.entries()) {
      responseMemory.release(each.sizeBytes);
      if (isConfirmed[at] && this.#mayDeliver(each)) this.#deliver(each);
      else this.#giveBack(each);
    }
    if (!this.#session.isWorker) return;
    const configs = shares.configsOf(this.#session.groupId);
    // If the lock duration has just changed, this leader and the next know different ones.
    const promisedMs = Math.min(storedMs, leaseMs(configs));
    this.#worker = { leaseMs: promisedMs, deliveryLimit: deliveryLimit(configs), ...search.remaining() };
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
    const byTopic = Map.groupBy(this.#responses.values(), ({ topicId }) => topicId);
    return {
      errorCode: ErrorCode.NONE,
      acquisitionLockTimeoutMs: shares.configsOf(this.#session.groupId)['share.record.lock.duration.ms'],
      responses: Array.from(byTopic, ([topicId, partitions]) => ({ topicId, partitions })),
      nodeEndpoints: endpointsOf(cluster, hinted, this.#context.listener),
      worker: this.#worker,
    };
  }

  async #keptOf(target: AcknowledgedTarget, claimed: readonly LockedRange[]): Promise<LockedRange[] | ErrorCode> {
    const { groupId, memberId } = this.#session;
    const log = this.#partitionOf(target);
    if (typeof log === 'number') return log;
    // A claim that was held up on its way lacks the leases that other leaders have given since.
    if (target.claimEpoch >= 0 && target.claimEpoch < log.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
    const isAscending = claimed.every(
      (each, at) => each.firstOffset > (claimed[at - 1]?.lastOffset ?? -1) && each.lastOffset >= each.firstOffset,
    );
    if (!isAscending) return ErrorCode.INVALID_REQUEST;
    if (log.isReady && !log.shares.has(groupId)) return [];
    return this.#services.shares.find(log, groupId)?.claim(memberId, claimed) ?? ErrorCode.NOT_LEADER_OR_FOLLOWER;
  }

  /**
   * A deposed leader would deliver records that its successor has seen accepted. Leases and acknowledgements succeed
   * only with a quorum, so they save the round trip.
   */
  async #isFromLeader({ share, delivery }: Acquired): Promise<boolean> {
    if (delivery.lease !== undefined) return (await delivery.lease) === ErrorCode.NONE;
    return (await this.#verdicts.get(share))?.errorCode === ErrorCode.NONE || confirmed(share.host.log);
  }

  #mayDeliver({ share: { host, scheduler }, delivery }: Acquired): boolean {
    // A job that was deleted before its lease was stored no longer holds its key.
    if (scheduler?.mode.isOrdered && delivery.ranges[0]!.from < host.log.logStartOffset) return false;
    return host.isCurrent() && !this.#context.isClosed && this.#services.sessions.isOpen(this.#session);
  }

  #giveBack({ share, delivery }: Acquired): void {
    share.giveBack(delivery);
    // The lease may have been stored. The error makes the worker tell the next leader which ones it really has.
    if (delivery.lease !== undefined) this.report(share.host.log, { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
  }

  #deliver({ share, delivery, records, sizeBytes }: Acquired): void {
    share.deliver(delivery);
    const acquiredRecords = delivery.ranges.map(({ from, to, value }) => ({
      firstOffset: from,
      lastOffset: to - 1,
      deliveryCount: value + 1,
      isSuspect: delivery.isSuspect && this.#session.isWorker,
    }));
    this.report(share.host.log, { errorCode: ErrorCode.NONE, errorMessage: null, records, acquiredRecords });
    this.#services.records.recordBytesOut += sizeBytes;
  }

  #partitionOf(target: ShareTarget): Partition | ErrorCode {
    const topic = this.#services.cluster.image.topicById(target.topicId);
    if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
    return this.#context.isAllowed(TOPIC.read, topic.name)
      ? this.#services.shares.partitionOf(target)
      : TOPIC.read.errorCode;
  }
}
