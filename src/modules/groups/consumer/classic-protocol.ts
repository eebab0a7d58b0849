/**
 * Serves members of the classic protocol in a KIP-848 group, so that applications can change protocols one consumer at
 * a time. JoinGroup is the member's step towards its target, and SyncGroup returns the result. The generation is the
 * member's own epoch, and no member is the leader.
 */

import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { listedPartitions } from '../../../kafka-protocol/listed-partitions.ts';
import { commonProtocols } from '../classic/select-protocol.ts';
import { CONSUMER_PROTOCOL_TYPE, encodeAssignment, readSubscription } from '../consumer-subscription.ts';
import { joinError, syncError } from '../group-answers.ts';
import type { JoinRequest, JoinResult, MemberIdentity, SyncRequest, SyncResult } from '../group-requests.ts';
import { classicProfile } from './classic-profile.ts';
import type { ConsumerMember } from './consumer-state.ts';
import { namedPartitions } from './describe-consumer-group.ts';
import type { Step } from './group-passes.ts';
import type { Membership } from './membership.ts';
import { partitionsOf } from './reconcile.ts';

/** A client whose id was forgotten asks for another. */
const OFFERED_IDS_MAX = 1_000;

export class ClassicProtocol {
  readonly #membership: Membership;
  /** Member ids that were sent with MEMBER_ID_REQUIRED and are still unused, oldest first. */
  readonly #offeredIds = new Set<string>();

  constructor(membership: Membership) {
    this.#membership = membership;
  }

  join(request: JoinRequest, done: (result: JoinResult) => void): Step<JoinResult> {
    const known = this.#identify(request);
    if (typeof known !== 'number') this.#membership.renewSession(known);
    return {
      begin: () => this.#join(request),
      done,
      failed: (errorCode) => done(joinError(errorCode, request.memberId)),
    };
  }

  #join(request: JoinRequest): () => JoinResult {
    const { groupInstanceId: instanceId, clientId, protocols } = request;
    const membership = this.#membership;
    const refusal = this.#refuseJoin(request);
    if (refusal !== undefined) return () => joinError(refusal, request.memberId);
    const subscription = readSubscription(protocols[0]!.metadata);
    if (subscription === undefined) return () => joinError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, request.memberId);
    const memberId = request.memberId || membership.host.newMemberId(instanceId ?? clientId);
    if (request.memberId === '' && instanceId === null && request.requiresKnownMemberId) {
      const offered = this.#offeredIds.add(memberId);
      if (offered.size > OFFERED_IDS_MAX) offered.delete(offered.values().next().value!);
      return () => joinError(ErrorCode.MEMBER_ID_REQUIRED, memberId);
    }
    this.#offeredIds.delete(memberId);
    const tooLarge = membership.admit(memberId, classicProfile(request, subscription));
    return () => {
      const before = membership.draft.members.get(memberId);
      if (tooLarge !== undefined || before === undefined) {
        return joinError(tooLarge?.errorCode ?? ErrorCode.UNKNOWN_MEMBER_ID, request.memberId);
      }
      const owns = listedPartitions(subscription.ownedPartitions, ({ topic }) => topic);
      const member = membership.advance(before, (topicId, partition) =>
        owns(membership.nameOf(topicId) ?? '', partition),
      );
      membership.renewSession(member);
      membership.deadlines.restart('rebalance', memberId, member.profile.rebalanceTimeoutMs);
      return {
        ...joinError(ErrorCode.NONE, memberId),
        generation: member.current.epoch,
        protocolType: CONSUMER_PROTOCOL_TYPE,
        protocolName: protocols[0]!.name,
      };
    };
  }

  #refuseJoin(request: JoinRequest): ErrorCode | undefined {
    const { memberId, groupInstanceId, sessionTimeoutMs } = request;
    const { draft, host } = this.#membership;
    const { sessionTimeoutMinMs, sessionTimeoutMaxMs, migrationPolicy } = host.config;
    if (sessionTimeoutMs < sessionTimeoutMinMs || sessionTimeoutMs > sessionTimeoutMaxMs) {
      return ErrorCode.INVALID_SESSION_TIMEOUT;
    }
    // The last member has just left. The retry finds an empty group, which takes any protocol.
    if (draft.members.size === 0) return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    // The members need a common protocol for the group's way back.
    const others = [...draft.members.values()].flatMap(({ profile, ...member }) => {
      const isSelf =
        member.memberId === memberId || (groupInstanceId !== null && profile.instanceId === groupInstanceId);
      return isSelf ? [] : (profile.classic ?? []);
    });
    const isWelcome = migrationPolicy !== 'disabled' || draft.members.has(memberId);
    if (!isWelcome || request.protocolType !== CONSUMER_PROTOCOL_TYPE || !commonProtocols([request, ...others])[0]) {
      return ErrorCode.INCONSISTENT_GROUP_PROTOCOL;
    }
    if (memberId === '' || (groupInstanceId === null && this.#offeredIds.has(memberId))) return undefined;
    // A removed member must learn that its partitions are lost, or it would commit them with its new epoch.
    const known = this.#membership.identify(request);
    return typeof known === 'number' ? known : undefined;
  }

  sync(request: SyncRequest, done: (result: SyncResult) => void): Step<SyncResult> {
    return { begin: () => () => this.#sync(request), done, failed: (errorCode) => done(syncFailure(errorCode)) };
  }

  #sync(request: SyncRequest): SyncResult {
    const membership = this.#membership;
    const member = this.#identify(request);
    if (typeof member === 'number') return syncError(member);
    if (request.generation !== member.current.epoch) return syncError(ErrorCode.ILLEGAL_GENERATION);
    const protocol = member.profile.classic!.protocols.find(({ name }) => name === (request.protocolName ?? name));
    if (protocol === undefined || (request.protocolType ?? CONSUMER_PROTOCOL_TYPE) !== CONSUMER_PROTOCOL_TYPE) {
      return syncError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    }
    membership.renewSession(member);
    if (member.current.revoking.size === 0) membership.deadlines.cancel('rebalance', member.memberId);
    const assigned = namedPartitions(partitionsOf(member.current.assigned), membership);
    return {
      errorCode: ErrorCode.NONE,
      protocolType: CONSUMER_PROTOCOL_TYPE,
      protocolName: protocol.name,
      assignment: encodeAssignment(assigned, protocol.metadata),
    };
  }

  heartbeat(identity: MemberIdentity, generation: number): ErrorCode {
    const member = this.#identify(identity);
    if (typeof member === 'number') return member;
    const { epoch, previousEpoch } = member.current;
    if (generation !== epoch && generation !== previousEpoch) return ErrorCode.ILLEGAL_GENERATION;
    this.#membership.renewSession(member);
    if (generation === epoch && !this.#canAdvance(member)) return ErrorCode.NONE;
    this.#membership.deadlines.start('rebalance', member.memberId, member.profile.rebalanceTimeoutMs);
    return ErrorCode.REBALANCE_IN_PROGRESS;
  }

  /** An eager consumer stops for every join, so it is called only when all that it waits for is free. */
  #canAdvance({ target, current }: ConsumerMember): boolean {
    const { draft } = this.#membership;
    if (current.epoch !== draft.header.assignmentEpoch || current.revoking.size > 0) return true;
    const missing = [...target].flatMap(([topicId, partitions]) =>
      partitions
        .filter((each) => !current.assigned.get(topicId)?.has(each))
        .map((each) => draft.ownerOf(topicId, each)),
    );
    return missing.length > 0 && missing.every((owner) => owner === undefined);
  }

  #identify(identity: MemberIdentity): ConsumerMember | ErrorCode {
    const member = this.#membership.identify(identity);
    return typeof member === 'number' || member.profile.classic !== null ? member : ErrorCode.UNKNOWN_MEMBER_ID;
  }
}

/** The Java client throws on COORDINATOR_LOAD_IN_PROGRESS in a SyncGroup response. */
function syncFailure(errorCode: ErrorCode): SyncResult {
  return syncError(errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ? ErrorCode.REBALANCE_IN_PROGRESS : errorCode);
}
