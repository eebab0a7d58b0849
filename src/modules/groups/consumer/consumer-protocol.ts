/** Serves ConsumerGroupHeartbeat, with which a member joins, leaves, learns its partitions and confirms revocations. */

import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { listedPartitions } from '../../../kafka-protocol/listed-partitions.ts';
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../kafka-protocol/messages/consumer-group-heartbeat.ts';
import { withTarget } from './assign-targets.ts';
import {
  type ConsumerMember,
  type MemberProfile,
  NO_PARTITIONS,
  regexKeyOf,
  STATIC_LEAVE_EPOCH,
} from './consumer-state.ts';
import type { Step } from './group-passes.ts';
import { keepIfSame, type Membership, type Refusal, sortedNames } from './membership.ts';
import { isSettled, type PartitionTest, partitionsOf } from './reconcile.ts';

/** librdkafka also uses the interval as its request timeout. */
const WAITING_INTERVAL_MIN_MS = 500;

export interface ConsumerHeartbeat extends ConsumerGroupHeartbeatRequest {
  readonly client: Pick<MemberProfile, 'clientId' | 'clientHost' | 'principal'>;
  readonly connection: {
    /** Higher for newer connections. */
    readonly connectionId: number;
    closeConnection(reason: string): void;
  };
  mayDescribe(topic: string): boolean;
}

export type HeartbeatResult = Omit<ConsumerGroupHeartbeatResponse, 'throttleTimeMs'>;

export function heartbeatError(errorCode: ErrorCode, errorMessage: string | null = null): HeartbeatResult {
  return { errorCode, errorMessage, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null };
}

export function refused({ errorCode, errorMessage }: Refusal): HeartbeatResult {
  return heartbeatError(errorCode, errorMessage);
}

export class ConsumerProtocol {
  readonly #membership: Membership;
  readonly #matchRegex: (profile: MemberProfile, request: ConsumerHeartbeat) => void;
  /** The newest connection of each member. */
  readonly #connections = new Map<string, number>();

  constructor(membership: Membership, matchRegex: (profile: MemberProfile, request: ConsumerHeartbeat) => void) {
    this.#membership = membership;
    this.#matchRegex = matchRegex;
  }

  heartbeat(request: ConsumerHeartbeat, done: (result: HeartbeatResult) => void): Step<HeartbeatResult> {
    // A heartbeat counts from its arrival, even if it has to wait.
    this.#renewSession(request);
    return {
      begin: () => {
        const refusal = this.#dropIfLate(request) ?? this.#begin(request);
        return () => (refusal ? refused(refusal) : this.#finish(request));
      },
      done,
      failed: (errorCode) => done(heartbeatError(errorCode)),
      isRoutine: ({ errorCode, memberEpoch, assignment }) =>
        errorCode === ErrorCode.NONE && memberEpoch > 0 && assignment === null,
    };
  }

  forget(memberId: string): void {
    this.#connections.delete(memberId);
  }

  #renewSession({ memberId, memberEpoch }: ConsumerHeartbeat): void {
    const member = this.#membership.draft.members.get(memberId);
    if (member !== undefined && memberEpoch >= 0) this.#membership.renewSession(member);
  }

  /** A heartbeat that its client gave up on lists old partitions, and could confirm a revocation that has not begun. */
  #dropIfLate({ memberId, connection }: ConsumerHeartbeat): Refusal | undefined {
    const isLate = connection.connectionId < (this.#connections.get(memberId) ?? Number.NEGATIVE_INFINITY);
    if (!isLate || !this.#membership.host.config.ordersConnections) return undefined;
    const errorMessage =
      'The consumer has moved to a newer connection. If a proxy spreads a client over several connections, set transaction.connection.order.enable=false';
    connection.closeConnection(errorMessage);
    return { errorCode: ErrorCode.NOT_COORDINATOR, errorMessage };
  }

  #begin(request: ConsumerHeartbeat): Refusal | undefined {
    const { memberId, memberEpoch, instanceId } = request;
    const { draft } = this.#membership;
    if (memberEpoch === 0) {
      const holder = instanceId === null ? undefined : draft.byInstance(instanceId);
      const isHeld = holder?.profile.classic === null && holder.current.epoch !== STATIC_LEAVE_EPOCH;
      // The holder itself joins again if it missed the response, or was fenced.
      if (!isHeld || holder.memberId === memberId) return this.#update(request, draft.members.get(memberId));
      const errorMessage = `The instance id ${instanceId} is held by member ${holder.memberId}, which has not left`;
      return { errorCode: ErrorCode.UNRELEASED_INSTANCE_ID, errorMessage };
    }
    const member = this.#identify(request);
    if ('errorCode' in member) return member;
    if (memberEpoch > 0) return checkEpoch(member, request) ?? this.#update(request, member);
    // franz-go leaves temporarily without naming its instance, which Kafka rejects.
    if (memberEpoch !== STATIC_LEAVE_EPOCH || member.profile.instanceId === null) this.#membership.remove(memberId);
    else if (member.current.epoch !== STATIC_LEAVE_EPOCH) {
      const { epoch: previousEpoch, assigned } = member.current;
      const current = { epoch: STATIC_LEAVE_EPOCH, previousEpoch, assigned, revoking: NO_PARTITIONS };
      draft.put(withTarget({ ...member, current }, member.target));
    }
    return undefined;
  }

  #identify(request: ConsumerHeartbeat): ConsumerMember | Refusal {
    const { memberId, instanceId } = request;
    const member = this.#membership.identify({ memberId, groupInstanceId: instanceId });
    if (member === ErrorCode.FENCED_INSTANCE_ID) {
      return { errorCode: member, errorMessage: `Another member has taken over the instance id ${instanceId}` };
    }
    return typeof member === 'number' || member.profile.classic !== null ? unknownMember(request) : member;
  }

  #update(request: ConsumerHeartbeat, known: ConsumerMember | undefined): Refusal | undefined {
    const { memberId, memberEpoch, subscribedTopicNames, rebalanceTimeoutMs, client } = request;
    // A join says everything again.
    const old = memberEpoch === 0 ? undefined : known?.profile;
    const profile = keepIfSame(known?.profile, {
      ...client,
      // Behind a proxy, the address can change with every connection.
      clientHost: old?.clientHost ?? client.clientHost,
      instanceId: request.instanceId ?? old?.instanceId ?? null,
      rackId: request.rackId ?? old?.rackId ?? null,
      rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? (old?.rebalanceTimeoutMs ?? 0) : rebalanceTimeoutMs,
      topicNames: subscribedTopicNames === null ? (old?.topicNames ?? []) : sortedNames(subscribedTopicNames),
      regex: request.subscribedTopicRegex ?? old?.regex ?? '',
      assignor: request.serverAssignor ?? old?.assignor ?? null,
      classic: null,
    });
    const refusal = this.#membership.admit(memberId, profile);
    if (refusal !== undefined) return refusal;
    this.#connections.set(memberId, request.connection.connectionId);
    if (profile.regex !== '') this.#matchRegex(profile, request);
    return undefined;
  }

  #finish(request: ConsumerHeartbeat): HeartbeatResult {
    const { memberId, memberEpoch, topicPartitions: owned } = request;
    if (memberEpoch < 0) return { ...heartbeatError(ErrorCode.NONE), memberId, memberEpoch };
    // A later request of this pass may have removed it.
    const before = this.#membership.draft.members.get(memberId);
    if (before === undefined) return refused(unknownMember(request));
    // A member that missed a response gets it again. Its partitions are from before that response, and prove nothing.
    const isBehind = memberEpoch !== 0 && memberEpoch !== before.current.epoch;
    const member = isBehind ? before : this.#membership.advance(before, ownsOf(owned));
    this.#membership.renewSession(member);
    const isFull =
      request.rebalanceTimeoutMs !== -1 &&
      (request.subscribedTopicNames ?? request.subscribedTopicRegex) !== null &&
      owned !== null;
    const { epoch, assigned } = member.current;
    const isNews = isFull || isBehind || !isSameGrants(before, member);
    const topicPartitions =
      isNews && [...partitionsOf(assigned)].map(([topicId, partitions]) => ({ topicId, partitions }));
    return {
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      memberId,
      memberEpoch: epoch,
      heartbeatIntervalMs: this.#intervalOf(member),
      assignment: topicPartitions ? { topicPartitions } : null,
    };
  }

  /** A member that waits for partitions asks again sooner, so they are idle for less than a heartbeat interval. */
  #intervalOf(member: ConsumerMember): number {
    const { draft, host, groupId } = this.#membership;
    const { heartbeatIntervalMs } = host.timesOf(groupId);
    const { epoch, assignmentEpoch, matches } = draft.header;
    const isMatched = member.profile.regex === '' || matches.has(regexKeyOf(member.profile));
    if (epoch === assignmentEpoch && isMatched && isSettled(member, assignmentEpoch)) return heartbeatIntervalMs;
    // At most a thousand heartbeats a second, even if every member waits.
    return Math.min(heartbeatIntervalMs, Math.max(WAITING_INTERVAL_MIN_MS, draft.members.size));
  }
}

/**
 * Kafka gives UNKNOWN_MEMBER_ID to a member that it has removed, and GROUP_ID_NOT_FOUND if the group is gone. Only
 * FENCED_MEMBER_EPOCH makes every client join again: @platformatic/kafka would keep consuming its old partitions.
 */
export function unknownMember({ memberId, memberEpoch }: ConsumerHeartbeat): Refusal {
  const errorCode = memberEpoch < 0 ? ErrorCode.UNKNOWN_MEMBER_ID : ErrorCode.FENCED_MEMBER_EPOCH;
  return { errorCode, errorMessage: `${memberId} is not a member of the group` };
}

function checkEpoch({ current }: ConsumerMember, request: ConsumerHeartbeat): Refusal | undefined {
  const { memberEpoch, topicPartitions: owned } = request;
  const { epoch, previousEpoch, assigned, revoking } = current;
  if (memberEpoch === epoch) return undefined;
  const ownsOnlyItsOwn = (owned ?? []).every(({ topicId, partitions }) =>
    partitions.every((each) => assigned.get(topicId)?.has(each) || revoking.get(topicId)?.has(each)),
  );
  if (memberEpoch === previousEpoch && memberEpoch < epoch && ownsOnlyItsOwn) return undefined;
  return {
    errorCode: ErrorCode.FENCED_MEMBER_EPOCH,
    errorMessage: `The member has epoch ${epoch}, not ${memberEpoch}. It must give up its partitions and join again`,
  };
}

/** Without a list, the member may still own anything. */
function ownsOf(owned: ConsumerHeartbeat['topicPartitions']): PartitionTest {
  return owned === null ? () => true : listedPartitions(owned, ({ topicId }) => topicId);
}

function isSameGrants({ current: a }: ConsumerMember, { current: b }: ConsumerMember): boolean {
  if (a.assigned === b.assigned) return true;
  if (a.assigned.size !== b.assigned.size) return false;
  return [...a.assigned].every(([topicId, epochs]) => {
    const other = b.assigned.get(topicId);
    return other?.size === epochs.size && [...epochs.keys()].every((partition) => other.has(partition));
  });
}
