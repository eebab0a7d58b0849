/**
 * One local replica of a group: its core, its state machine and the state between them. Implements `RaftGroup`,
 * whose methods defer any step of the core to the driver's next pass.
 */
import { assert } from '../../std/assert.ts';
import {
  type BrokerId,
  type GroupId,
  type LogIndex,
  type Lsn,
  logIndex,
  METADATA_GROUP_ID,
  type ReplicaId,
  type Term,
} from '../../std/brands.ts';
import { type Deadline, DeadlineTimer } from '../../std/deadline-heap.ts';
import { ENTRY_KIND, type ReplicaDamage } from '../../wal/replica-storage.ts';
import { allMembers, allVoters } from '../core/membership.ts';
import type { RaftCore } from '../core/raft-core.ts';
import type { ConfirmedRead, Effects, Member, Membership, RaftEvent, ReplicaProgress, Role } from '../core/types.ts';
import type { InitialState, ProposalOptions, ProposalOutcome } from '../raft-group.ts';
import type { StateMachine } from '../state-machine.ts';
import type { DriverServices } from './driver-services.ts';
import { LeadershipTransfer } from './leadership-transfer.ts';
import { AppendStream } from './links/append-stream.ts';
import { awaitsFlushes } from './liveness/flush-patience.ts';
import { activeReplicas, hasQuorumWithSpace, inSyncBrokers, isKeepingUp, isListedInSync } from './liveness/in-sync.ts';
import { MembershipChange } from './membership-change.ts';
import { MembershipHistory } from './membership-history.ts';
import { PendingProposals } from './pending-proposals.ts';
import type { ReplicaView } from './replica-view.ts';
import { Withholding } from './withholding.ts';

/** The interval at which the first candidate of a new group repeats its pre-vote. */
const CAMPAIGN_AGAIN_MS = 15;

interface ReadWaitingForApply {
  readonly index: LogIndex;
  readonly done: (confirmed: boolean) => void;
}

export interface ReplicaHost extends DriverServices {
  /** Steps a core and carries out its effects. Within a pass. */
  step(replica: GroupReplica, event: RaftEvent): Effects;
  /** Adds a linearizable read to the next confirmation round. Within a pass. */
  requestRead(replica: GroupReplica, requestId: number): void;
}

export class GroupReplica implements ReplicaView, Deadline {
  readonly groupId: GroupId;
  readonly replicaId: ReplicaId;
  readonly #context: ReplicaHost;
  #stateMachine: StateMachine | undefined;
  /** Undefined until the state is restored, and forever if corruption may have lost a vote or term. */
  #core: RaftCore | undefined;
  damage: ReplicaDamage | undefined;
  /** Set while a restored group's initial state is missing. The replica is quarantined until then. */
  initialState: InitialState | undefined;
  firstTerm = 0 as Term;
  /** Why the state could not be restored. The replica stays frozen, with its data untouched, until it has a leader. */
  stateLost: string | undefined;

  deadlineMs = Number.POSITIVE_INFINITY;
  heapIndex = -1;

  appliedIndex: LogIndex = logIndex(0);
  appliedTerm: Term = 0 as Term;
  /** Apply up to here. */
  applyTarget: LogIndex = logIndex(0);
  applyQueued = false;
  applyReading = false;
  /** A catch-up is being installed: the replica does not apply, checkpoint or accept entries. */
  frozen = false;
  checkpointing = false;
  checkpointRequested = false;
  checkpointIndex: LogIndex = logIndex(0);
  removed = false;
  /** `campaign` was called before the core existed. */
  campaignOnStart = false;
  #campaigns = 0;
  #campaignTimer: DeadlineTimer | undefined;

  /** Bytes received and not yet flushed. */
  receivedBytes = 0;
  readonly proposals: PendingProposals;
  proposeQueued = false;
  readonly streams = new Map<ReplicaId, AppendStream>();
  readonly withholding: Withholding;
  /** The broker of each member, and of other replicas that sent messages. */
  readonly #routes = new Map<ReplicaId, BrokerId>();
  readonly membershipHistory: MembershipHistory;
  #nextReadId = 1;
  commitIndexAtStart = logIndex(0);
  readonly #reads = new Map<number, (confirmed: boolean) => void>();
  #readsWaitingForApply: ReadWaitingForApply[] = [];
  openVote: ReplicaView['openVote'];
  transfer: LeadershipTransfer | undefined;
  change: MembershipChange | undefined;
  /** The term in which this replica leads, as last seen by the driver. Used to detect won and lost leaderships. */
  ledTerm: Term | undefined;
  /** The leader's commit index that a quarantined replica must reach (repair-watch.ts). */
  repairTarget: { readonly term: Term; readonly index: LogIndex } | undefined;

  constructor(
    context: ReplicaHost,
    groupId: GroupId,
    replicaId: ReplicaId,
    membership: Membership,
    damage: ReplicaDamage | undefined,
  ) {
    this.#context = context;
    this.groupId = groupId;
    this.replicaId = replicaId;
    this.damage = damage;
    this.membershipHistory = new MembershipHistory(membership);
    this.withholding = new Withholding(context, this);
    this.proposals = new PendingProposals((bytes) => {
      context.proposedBytes -= bytes;
    });
  }

  attach(stateMachine: StateMachine): void {
    assert(this.#stateMachine === undefined, 'A replica has one state machine');
    this.#stateMachine = stateMachine;
  }

  start(core: RaftCore): void {
    assert(this.#core === undefined, 'A replica has one core');
    this.#core = core;
    this.membershipChanged();
  }

  get core(): RaftCore | undefined {
    return this.#core;
  }

  get stateMachine(): StateMachine {
    assert(this.#stateMachine !== undefined, 'A replica is used before its state machine exists');
    return this.#stateMachine;
  }

  get role(): Role {
    return this.#core?.role ?? 'follower';
  }

  get currentTerm(): Term {
    return this.#core?.term ?? (0 as Term);
  }

  get leader(): BrokerId | undefined {
    const leaderId = this.#core?.leaderId ?? 0;
    return leaderId === 0 ? undefined : this.brokerOf(leaderId);
  }

  get isReady(): boolean {
    if (this.#context.holdsGroups && this.groupId !== METADATA_GROUP_ID) return false;
    return this.#core?.isReady ?? false;
  }

  get membership(): Membership {
    return this.#core?.membership ?? this.membershipHistory.latest;
  }

  get commitIndex(): LogIndex {
    return this.#core?.commitIndex ?? this.appliedIndex;
  }

  get lastIndex(): LogIndex {
    return this.#core?.lastIndex ?? this.appliedIndex;
  }

  get inSyncBrokers(): readonly BrokerId[] {
    return inSyncBrokers(this.#context, this);
  }

  get isInSyncFollower(): boolean {
    return this.#core?.quarantined === false && !this.frozen && !this.removed && isListedInSync(this.#context, this);
  }

  isKeepingUp(broker: BrokerId): boolean {
    return isKeepingUp(this.#context, this, broker);
  }

  get entryBytesMax(): number {
    return this.#context.config.entryBytesMax;
  }

  get uncommittedBytes(): number {
    return this.proposals.bytes;
  }

  propose(payload: readonly Uint8Array[], done: (outcome: ProposalOutcome) => void, options?: ProposalOptions): void {
    let bytes = 0;
    for (const piece of payload) bytes += piece.length;
    const reason = this.#refusal(bytes, options?.isRefusedOnFullDisk ?? false);
    if (reason !== undefined) {
      this.#context.metrics.proposalsRefused++;
      this.#context.enqueue(() => done({ kind: 'refused', reason }));
      return;
    }
    this.#context.metrics.proposals++;
    this.#context.metrics.proposedBytes += bytes;
    this.#context.proposedBytes += bytes;
    const proposedMs = this.#context.clock.monotonicMs();
    const { requiredFlushes = 0, payloadChecksum } = options ?? {};
    this.proposals.queue({ payload, payloadChecksum, bytes, done, requiredFlushes, proposedMs });
    if (this.proposeQueued) return;
    this.proposeQueued = true;
    this.#context.enqueue(() => this.#proposeQueued());
  }

  #refusal(
    bytes: number,
    isRefusedOnFullDisk: boolean,
  ): Extract<ProposalOutcome, { kind: 'refused' }>['reason'] | undefined {
    if (this.role !== 'leader' || this.removed) return 'notLeader';
    if (!this.isReady) return 'notReady';
    if (bytes > this.#context.config.entryBytesMax) return 'tooLarge';
    if (!this.hasRoomFor(bytes)) return 'overloaded';
    return isRefusedOnFullDisk && this.#isSpaceShort() ? 'diskFull' : undefined;
  }

  hasRoomFor(bytes: number): boolean {
    // One proposal is always allowed, or one above the limit could never be made.
    const isWithinGroupLimit =
      this.proposals.bytes === 0 || this.proposals.bytes + bytes <= this.#context.config.groupProposedBytesMax;
    return isWithinGroupLimit && this.#context.hasRoomFor(bytes);
  }

  whenRoom(callback: () => void): void {
    this.#context.whenRoom(callback);
  }

  /** True if this disk is full (a broker with space will soon lead), or if no quorum has space. */
  #isSpaceShort(): boolean {
    if (this.#context.diskFull) return true;
    for (const peer of this.#context.peers.values()) {
      if (peer.diskFull && peer.live && isMember(this.membership, peer.brokerId))
        return !hasQuorumWithSpace(this.#context, this);
    }
    return false;
  }

  /** All proposals since the last pass become one step. */
  #proposeQueued(): void {
    this.proposeQueued = false;
    const proposals = this.proposals.takeQueued();
    if (proposals.length === 0) return;
    if (this.role !== 'leader' || this.removed) {
      this.proposals.refuse(proposals, 'notLeader');
      return;
    }
    const entries = proposals.map(({ payload, payloadChecksum }) => ({
      kind: ENTRY_KIND.command,
      payload,
      payloadChecksum,
    }));
    const effects = this.step({ kind: 'propose', nowMs: this.#context.nowMs, entries });
    if (effects.proposed === undefined) {
      this.proposals.refuse(proposals, 'notLeader');
      return;
    }
    assert(effects.proposed.count === proposals.length, 'Each proposal becomes one entry');
    this.proposals.logged(proposals, effects.proposed.firstIndex, effects.proposed.term);
  }

  readBarrier(done: (confirmed: boolean) => void): void {
    this.#context.enqueue(() => {
      if (this.role !== 'leader' || this.removed) {
        done(false);
        return;
      }
      const requestId = this.#nextReadId++;
      this.#reads.set(requestId, done);
      this.#context.requestRead(this, requestId);
    });
  }

  campaign(): void {
    this.#context.enqueue(() => {
      if (this.#core === undefined) this.campaignOnStart = true;
      else this.campaignNow();
    });
  }

  /** Within a pass. The replicas of a new group appear one by one, so this repeats until a quorum has responded. */
  campaignNow(): void {
    const core = this.#core;
    if (this.removed || core === undefined) return;
    this.step({ kind: 'campaign', nowMs: this.#context.nowMs });
    if (core.term > this.firstTerm || core.leaderId !== 0) return;
    this.#campaigns++;
    if (this.#campaigns * CAMPAIGN_AGAIN_MS >= 2 * this.#context.config.electionTimeoutMs) return;
    this.#campaignTimer ??= new DeadlineTimer(() => this.campaignNow());
    this.#context.deadlines.schedule(this.#campaignTimer, this.#context.nowMs + CAMPAIGN_AGAIN_MS);
  }

  transferLeadership(target?: BrokerId): Promise<boolean> {
    return new Promise((resolve) => {
      this.#context.enqueue(() => LeadershipTransfer.start(this.#context, this, target, resolve));
    });
  }

  changeVoters(target: readonly Member[], learners: readonly Member[] = []): Promise<boolean> {
    return new Promise((resolve) => {
      this.#context.enqueue(() => MembershipChange.start(this.#context, this, target, learners, resolve));
    });
  }

  step(event: RaftEvent): Effects {
    return this.#context.step(this, event);
  }

  due(nowMs: number): void {
    const { deadlines, config } = this.#context;
    if (awaitsFlushes(this.#context, this)) return deadlines.schedule(this, nowMs + config.heartbeatIntervalMs);
    this.openVote = undefined;
    this.step({ kind: 'time', nowMs });
  }

  /** This replica has appended a vote to the WAL, at or before `lsn`. */
  voted(lsn: Lsn): void {
    const vote = { flushedMs: Number.POSITIVE_INFINITY };
    this.openVote = vote;
    this.#context.afterFlush(lsn, () => {
      vote.flushedMs = this.#context.nowMs;
    });
  }

  /** Frees the entries that are applied and on every follower. One that stayed would pin its whole request. */
  evictEntries(): void {
    const index = Math.min(this.appliedIndex, this.#core?.replicatedIndex ?? 0);
    this.#context.storage.evictEntries(this.replicaId, logIndex(index));
  }

  brokerOf(replicaId: ReplicaId): BrokerId | undefined {
    return this.#routes.get(replicaId);
  }

  /** Remembers the route to a replica outside the membership, which may know a newer one. */
  heardFrom(replicaId: ReplicaId, brokerId: BrokerId): void {
    if (!this.#routes.has(replicaId) && this.#routes.size < 64) this.#routes.set(replicaId, brokerId);
  }

  memberOf(replicaId: ReplicaId): Member | undefined {
    const { voters, votersOutgoing, learners } = this.membership;
    const isIt = (member: Member): boolean => member.replicaId === replicaId;
    return voters.find(isIt) ?? votersOutgoing.find(isIt) ?? learners.find(isIt);
  }

  /** The other replicas by broker, as this replica knows them. */
  get members(): Map<BrokerId, ReplicaId> {
    const members = new Map<BrokerId, ReplicaId>();
    for (const member of allMembers(this.membership)) {
      // A joint configuration can have a lost replica and its successor on one broker.
      const isNewest = member.replicaId > (members.get(member.brokerId) ?? 0);
      if (member.replicaId !== this.replicaId && isNewest) members.set(member.brokerId, member.replicaId);
    }
    return members;
  }

  membershipChanged(): void {
    this.#routes.clear();
    for (const member of allMembers(this.membership)) this.#routes.set(member.replicaId, member.brokerId);
    for (const [replicaId, stream] of this.streams) {
      if (this.#routes.has(replicaId)) continue;
      stream.reset();
      this.streams.delete(replicaId);
    }
  }

  /** Undefined if the follower's broker is unknown. */
  streamTo(follower: ReplicaId): AppendStream | undefined {
    const brokerId = this.#routes.get(follower);
    const peer = brokerId === undefined ? undefined : this.#context.peers.get(brokerId);
    if (peer === undefined) return undefined;
    const stream = this.streams.get(follower);
    if (stream !== undefined && stream.peer === peer) return stream;
    stream?.reset();
    const created = new AppendStream(this, follower, peer);
    this.streams.set(follower, created);
    return created;
  }

  acknowledged(follower: ReplicaId, accepted: boolean, matchIndex: LogIndex): void {
    const stream = this.streams.get(follower);
    if (stream !== undefined) {
      if (accepted) stream.acknowledged(matchIndex);
      else stream.forgetInFlight();
      const isWaiting = stream.range !== undefined && !stream.hasOnlyNews;
      if (isWaiting && stream.peer.link !== undefined) stream.wake();
    }
    this.flushesAdvanced();
  }

  /** Always false in a group with fewer than `required` voters. */
  isFlushedBy(required: number, index: LogIndex): boolean {
    return this.#core !== undefined && this.#core.flushedBy(required) >= index;
  }

  flushesAdvanced(): void {
    if (!this.proposals.isAwaitingFlushes) return;
    this.proposals.flushesAdvanced(allVoters(this.membership).length, (required, index) =>
      this.isFlushedBy(required, index),
    );
  }

  progressOf(replicaId: ReplicaId): ReplicaProgress | undefined {
    return this.#core?.progress().find((progress) => progress.replicaId === replicaId);
  }

  /** Replicas whose brokers live and follow this leader, for CheckQuorum. */
  activeReplicas(): ReadonlySet<ReplicaId> {
    return activeReplicas(this.#context, this);
  }

  confirmReads(reads: readonly ConfirmedRead[]): void {
    for (const { requestId, index } of reads) {
      const done = this.#reads.get(requestId);
      if (done === undefined) continue;
      this.#reads.delete(requestId);
      if (index === undefined) done(false);
      else if (index <= this.appliedIndex) this.#confirmed(done);
      else this.#readsWaitingForApply.push({ index, done });
    }
  }

  get hasReads(): boolean {
    return this.#reads.size > 0;
  }

  answerReadsApplied(): void {
    if (this.#readsWaitingForApply.length === 0) return;
    const waiting = this.#readsWaitingForApply;
    this.#readsWaitingForApply = waiting.filter(({ index }) => index > this.appliedIndex);
    for (const { index, done } of waiting) if (index <= this.appliedIndex) this.#confirmed(done);
  }

  #confirmed(done: (confirmed: boolean) => void): void {
    this.#context.metrics.readsConfirmed++;
    done(true);
  }

  /** Ends all pending operations, because the replica is being removed or the broker is stopping. */
  abandon(): void {
    this.removed = true;
    this.#context.deadlines.cancel(this);
    if (this.#campaignTimer !== undefined) this.#context.deadlines.cancel(this.#campaignTimer);
    this.proposals.abandon();
    for (const stream of this.streams.values()) stream.reset();
    const reads = [...this.#reads.values(), ...this.#readsWaitingForApply.map(({ done }) => done)];
    this.#reads.clear();
    this.#readsWaitingForApply = [];
    for (const done of reads) done(false);
    this.transfer?.end(false);
    this.change?.end(false);
  }
}

export function isMember(membership: Membership, brokerId: BrokerId): boolean {
  return allMembers(membership).some((member) => member.brokerId === brokerId);
}
