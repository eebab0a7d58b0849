/**
 * Runs thousands of pure Raft cores of one broker on one WAL and a few links.
 *
 * The driver works in passes. A pass handles all pending input (messages, proposals, completed flushes, disk reads,
 * deadlines), steps the affected cores, appends their writes to the WAL, requests one flush, and sends one batch per
 * peer and channel. Cores hold back whatever needs a flush, so a leader sends entries while its own disk writes them.
 * No promise or timer stands between a flush and the response that it allows.
 *
 * An idle group costs nothing: deadlines are in one heap, liveness is per peer (liveness.ts), and the ISR is checked
 * only where a follower lags (leading.ts).
 */

import { assert } from '../../std/assert.ts';
import type { BrokerId, GroupId, LogIndex, Lsn, ReplicaId } from '../../std/brands.ts';
import { METADATA_GROUP_ID } from '../../std/brands.ts';
import { DeadlineHeap } from '../../std/deadline-heap.ts';
import type { Clock, Random, Timers } from '../../std/environment.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../std/feature-level.ts';
import type { Log } from '../../std/log.ts';
import { budgetsOf, type WorkBudgets } from '../../std/work-budgets.ts';
import { DamageError, type ReplicaStorage } from '../../wal/replica-storage.ts';
import type { Appointment, Effects, OutboundMessage, RaftEvent, ReplicationLimits } from '../core/types.ts';
import type {
  CreateGroup,
  DegradedBy,
  FollowerState,
  LeaderAnnouncement,
  LivenessListener,
  RaftGroup,
  RaftGroups,
  RecoverableGroups,
  ReplicaReport,
  SeenSurvivor,
} from '../raft-group.ts';
import type { AppliedEntry, StateCheckpoint, StateMachine } from '../state-machine.ts';
import {
  CHANNEL,
  type Channel,
  type LinkDownReason,
  type LinkInfo,
  type NamedAddress,
  type PeerAddress,
  type Transport,
} from '../transport.ts';
import { ApplyLoop } from './apply-loop.ts';
import { appointLeader, reportReplica, unappliedCommands } from './appoint-leader.ts';
import { Checkpointer } from './checkpointer.ts';
import type { DriverContext } from './driver-context.ts';
import { DriverTime } from './driver-time.ts';
import { payloadBytes } from './entry-checksum.ts';
import { Fifo } from './fifo.ts';
import { followerStates } from './follower-states.ts';
import type { GroupReplica } from './group-replica.ts';
import { InitialStateLoader, type ReadInitialState } from './initial-state-loader.ts';
import { AppendSender } from './links/append-sender.ts';
import { BulkSender } from './links/bulk-sender.ts';
import { ControlSender } from './links/control-sender.ts';
import { Forwarding } from './links/forwarding.ts';
import { LinkMeter } from './links/link-meter.ts';
import { type InboundMessage, MessageDispatch } from './links/message-dispatch.ts';
import { Peer } from './links/peer.ts';
import { encodePeerItem, type PeerItem } from './links/peer-codec.ts';
import { PeerRequests } from './links/peer-requests.ts';
import { Following } from './liveness/following.ts';
import { HeartbeatSchedule } from './liveness/heartbeat-schedule.ts';
import { LeaderTable } from './liveness/leader-table.ts';
import { LeadershipList } from './liveness/leadership-list.ts';
import { Leading } from './liveness/leading.ts';
import { Liveness } from './liveness/liveness.ts';
import { RAFT_DRIVER_DEFAULTS, type RaftDriverConfig } from './raft-driver-config.ts';
import { RaftDriverMetrics } from './raft-driver-metrics.ts';
import { RepairWatch } from './repair-watch.ts';
import { ReplicaLifecycle, type TermAfterLoss } from './replica-lifecycle.ts';
import { resignAll } from './resign-all.ts';
import { Degradation } from './slow-brokers/degradation.ts';
import { CatchUpReceiver } from './snapshot-transfer/catch-up-receiver.ts';
import { CatchUpSender } from './snapshot-transfer/catch-up-sender.ts';
import { type LaggingFollower, laggingFollowers } from './snapshot-transfer/lagging-followers.ts';

export interface RaftDriverOptions {
  readonly brokerId: BrokerId;
  /** Hex. */
  readonly storeId: string;
  /** The highest level that this broker supports. Defaults to that of this version. */
  readonly featureLevel?: number;
  /** Where clients reach this broker. */
  readonly clientAddresses?: readonly NamedAddress[];
  /** No leader of a partition is ready before {@link RaftDriver.releaseGroups}. */
  readonly holdsGroups?: boolean;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Spreads election timeouts. */
  readonly random: Random;
  readonly log: Log;
  /** Open and recovered; the caller closes it after the driver. */
  readonly storage: ReplicaStorage;
  /** Not started; the driver starts it when its replicas are ready to take part, and closes it. */
  readonly transport: Transport;
  /** Called with {@link CreateGroup.descriptor} when a replica is created, and after each restart. */
  readonly createStateMachine: (group: RaftGroup, descriptor: Uint8Array) => StateMachine;
  /** Finishes a removal that a crash interrupted: deletes the files of a replica that the WAL no longer has. */
  readonly destroyRemains?: (groupId: GroupId, replicaId: ReplicaId) => Promise<void>;
  readonly termAfterLoss?: TermAfterLoss;
  /** Where groups with an {@link InitialState} get their state from. */
  readonly readInitialState?: ReadInitialState;
  /** A heartbeat tells how far a peer's WAL is flushed. */
  readonly onPeerFlushed?: (peer: LinkInfo, flushedLsn: number) => void;
  /** The broker must stop (failed flush, broken invariant). Called once. */
  readonly fatal: (error: unknown) => void;
  readonly config?: Partial<RaftDriverConfig>;
  readonly budgets?: WorkBudgets | undefined;
  readonly replicationLimits?: Partial<ReplicationLimits>;
}

/** Either the writes of one core step, or a callback. */
type AwaitingFlush =
  | { readonly lsn: Lsn; readonly replica: GroupReplica; readonly write: number; readonly receivedBytes: number }
  | { readonly lsn: Lsn; readonly replica?: undefined; readonly done: () => void };

/**
 * WAL entries that a snapshot transfer needs are kept at least this long, even when the WAL is full. Otherwise a
 * follower might never get from snapshot transfers to the log.
 */
const HOLD_MS_MIN = 5_000;

/**
 * A needed entry is unreadable. The loss is not handled while other replicas still count on this one: the next start
 * determines it, quarantines the replica and has it repaired.
 */
export class UnreadableEntryError extends Error {
  override name = 'UnreadableEntryError';

  constructor(damage: DamageError) {
    super(
      `${damage.message}. Restart the broker. It then fetches the missing entries from its peers, and neither votes nor leads in that group until it has them`,
      { cause: damage },
    );
  }
}

export class RaftDriver implements RaftGroups, RecoverableGroups, DriverContext {
  readonly brokerId: BrokerId;
  readonly storeId: string;
  readonly config: RaftDriverConfig;
  readonly budgets: WorkBudgets;
  readonly clock: Clock;
  readonly storage: ReplicaStorage;
  readonly transport: Transport;
  readonly metrics = new RaftDriverMetrics();
  readonly forwarding: Forwarding = new Forwarding(this);
  readonly links: LinkMeter = new LinkMeter(this);
  readonly log: Log;
  readonly deadlines = new DeadlineHeap();
  readonly peers = new Map<BrokerId, Peer>();
  readonly replicas = new Map<GroupId, GroupReplica>();
  readonly replicasById = new Map<ReplicaId, GroupReplica>();
  /** Set when the disk is nearly full. The broker then hands over leaderships, and is skipped if a quorum has space. */
  diskFull = false;
  holdsGroups: boolean;
  fasterNetworks: readonly BrokerId[] = [];
  proposedBytes = 0;
  receivedBytes = 0;

  readonly #options: RaftDriverOptions;
  #state: 'new' | 'running' | 'closing' | 'stopped' = 'new';
  #inbox = new Fifo<(() => void) | InboundMessage>();
  readonly #awaitingFlush = new Fifo<AwaitingFlush>();
  readonly #leadershipDirty = new Set<GroupReplica>();
  /** Proposers that wait for room, in order. */
  readonly #awaitingRoom = new Fifo<() => void>();
  #scheduled = false;
  #inPass = false;
  readonly #time: DriverTime;
  #nextReviewMs = 0;

  readonly #list = new LeadershipList();
  readonly #heartbeats = new HeartbeatSchedule(this);
  readonly #table: LeaderTable;
  readonly #leading: Leading;
  readonly #following: Following;
  readonly #liveness: Liveness;
  readonly #degradation: Degradation;
  readonly #controlSender: ControlSender;
  readonly #appendSender: AppendSender;
  readonly #bulkSender: BulkSender;
  readonly #applyLoop: ApplyLoop;
  readonly #checkpointer: Checkpointer;
  readonly #catchUpSender: CatchUpSender;
  readonly #catchUpReceiver: CatchUpReceiver;
  readonly #initialStates: InitialStateLoader;
  readonly #requests: PeerRequests;
  readonly #repair: RepairWatch;
  readonly #lifecycle: ReplicaLifecycle;
  readonly #dispatch: MessageDispatch;

  constructor(options: RaftDriverOptions) {
    this.#options = options;
    this.brokerId = options.brokerId;
    this.storeId = options.storeId;
    this.holdsGroups = options.holdsGroups ?? false;
    const config = { ...RAFT_DRIVER_DEFAULTS, ...options.config };
    // The backlog of a stalled disk enters the WAL all at once, so it must fit.
    const quarter = options.storage.stats.bytesLimit / 4;
    this.budgets = budgetsOf(options);
    this.config = {
      ...config,
      brokerProposedBytesMax: Math.min(config.brokerProposedBytesMax, quarter),
      brokerReceivedBytesMax: Math.min(config.brokerReceivedBytesMax, quarter),
    };
    this.clock = options.clock;
    this.storage = options.storage;
    this.transport = options.transport;
    this.log = options.log;
    this.#time = new DriverTime(options.timers, this.clock.monotonicMs(), config.timeStepMaxMs, () => this.schedule());
    this.#table = new LeaderTable(this.brokerId, this.#list, this.peers);
    this.#leading = new Leading(this, this.#list, this.#table);
    this.#following = new Following(this, this.#table);
    this.#liveness = new Liveness(this, this.#list, this.#leading, this.#following, this.#table);
    this.#degradation = new Degradation(this);
    this.#controlSender = new ControlSender(this);
    this.#appendSender = new AppendSender(this, this.#controlSender);
    this.#bulkSender = new BulkSender(this);
    this.#applyLoop = new ApplyLoop(this, (replica) => this.#applied(replica));
    this.#checkpointer = new Checkpointer(this);
    this.#catchUpSender = new CatchUpSender(this);
    const unfrozen = (replica: GroupReplica): void => {
      this.#lifecycle.applied(replica);
      this.#applyLoop.offer(replica);
    };
    this.#catchUpReceiver = new CatchUpReceiver(this, this.#checkpointer, unfrozen);
    this.#initialStates = new InitialStateLoader(this, options.readInitialState, unfrozen);
    this.#requests = new PeerRequests(this, this.#bulkSender);
    this.#repair = new RepairWatch(this);
    this.#lifecycle = new ReplicaLifecycle(this, {
      ...options,
      apply: this.#applyLoop,
      settled: async (replica) => {
        await this.#catchUpReceiver.settled(replica);
        await this.#initialStates.settled(replica);
        await this.#checkpointer.settled(replica);
      },
      started: (replica) => this.#replicaStarted(replica),
      removed: (replica) => this.#replicaRemoved(replica),
    });
    this.#dispatch = new MessageDispatch(this, {
      onPeerFlushed: options.onPeerFlushed,
      liveness: this.#liveness,
      leading: this.#leading,
      requests: this.#requests,
      forwarding: this.forwarding,
      catchUpSender: this.#catchUpSender,
      catchUpReceiver: this.#catchUpReceiver,
      repair: this.#repair,
    });
  }

  get nowMs(): number {
    return this.#time.nowMs;
  }

  get delayMs(): number {
    return this.#degradation.delayMs;
  }

  get degradedBy(): DegradedBy | undefined {
    return this.#degradation.cause;
  }

  /** Lets the leaders of partitions become ready. */
  releaseGroups(): void {
    if (!this.holdsGroups) return;
    this.holdsGroups = false;
    for (const replica of this.replicas.values()) {
      if (replica.role !== 'leader' || replica.groupId === METADATA_GROUP_ID) continue;
      this.#leadershipDirty.add(replica);
      this.enqueue(() => this.#leading.changed(replica));
    }
  }

  get walShare(): number {
    const { liveBytes, bytesInUse, oversizeBytes, bytesLimit } = this.storage.stats;
    // The WAL can grow to twice its limit while segments fill faster than they are released, and then needs time.
    // Waiting does not release an oversized segment that is still being written, so that must not block appends.
    return Math.max(liveBytes / bytesLimit, (bytesInUse - oversizeBytes) / bytesLimit - 1);
  }

  get isWalFull(): boolean {
    // Uncommitted entries leave the WAL only after more appends, so waiting for them would deadlock the brokers.
    const getsRoom = this.#checkpointer.mayRelieve || this.storage.isReclaiming;
    return this.walShare > this.config.walShareAppends && getsRoom;
  }

  hasRoomFor(bytes: number): boolean {
    const { config, proposedBytes } = this;
    if (proposedBytes > 0 && proposedBytes + bytes > config.brokerProposedBytesMax) return false;
    return this.walShare <= config.walShareProposals;
  }

  whenRoom(callback: () => void): void {
    this.#awaitingRoom.push(callback);
  }

  /** Restores the replicas, then starts the cores, then the links. Rejects if the broker must not run. */
  async start(): Promise<void> {
    assert(this.#state === 'new', 'A driver starts once');
    this.#state = 'running';
    const { storage, transport } = this;
    storage.onFlushed = () => this.schedule();
    storage.onFailure = (error) => this.fail(error);
    storage.onDamage = (replicaId, index, error) =>
      this.enqueue(() => {
        const replica = this.replicasById.get(replicaId);
        if (replica !== undefined) this.#entryDamaged(replica, index, error);
      });
    storage.onPressure = (replicaIds) => this.enqueue(() => this.#pressure(replicaIds));
    transport.handlers = {
      linkUp: (link) => this.enqueue(() => this.#linkUp(link)),
      linkDown: (peer, reason) => this.enqueue(() => this.#linkDown(peer, reason)),
      message: (peer, channel, bytes, checksum) => {
        this.#inbox.push({ peer, channel, bytes, checksum });
        this.schedule();
      },
    };
    transport.onWritable = (peer, channel) => this.enqueue(() => this.#writable(peer, channel));
    await this.#lifecycle.recover();
    await transport.start();
    this.schedule();
  }

  /** Checkpoints every replica, then closes links and state machines. Call {@link transferAll} first. */
  async close(): Promise<void> {
    if (this.#state !== 'running') return;
    // A checkpoint that is already running lacks the latest entries, so another follows it.
    for (const replica of this.replicas.values()) {
      if (replica.checkpointing) this.#checkpointer.again(replica);
      else this.#checkpointer.request(replica);
    }
    await this.#checkpointer.idle();
    await new Promise<void>((resolve) => this.enqueue(() => this.afterFlush(this.storage.appendedLsn, resolve)));
    this.#state = 'closing';
    await this.transport.close();
    // Ignore late events from closed links: the cores are about to stop.
    this.transport.handlers = { linkUp: () => {}, linkDown: () => {}, message: () => {} };
    await new Promise<void>((resolve) => {
      this.enqueue(() => {
        this.#requests.close();
        this.#catchUpSender.close();
        this.#catchUpReceiver.close();
        this.#initialStates.close();
        for (const replica of this.replicas.values()) replica.abandon();
        resolve();
      });
    });
    for (const replica of this.replicas.values()) await this.#lifecycle.closeReplica(replica);
    this.#stop();
  }

  fail(error: unknown): void {
    if (this.#state === 'stopped') return;
    this.#stop();
    this.#options.fatal(error instanceof DamageError ? new UnreadableEntryError(error) : error);
  }

  #stop(): void {
    this.#state = 'stopped';
    this.#time.stop();
    this.#inbox.clear();
  }

  schedule(): void {
    if (this.#scheduled || this.#inPass || this.#state === 'new' || this.#state === 'stopped') return;
    this.#scheduled = true;
    this.#options.timers.soon(() => {
      this.#scheduled = false;
      this.#pass();
    });
  }

  enqueue(task: () => void): void {
    if (this.#state === 'stopped') return;
    this.#inbox.push(task);
    this.schedule();
  }

  #pass(): void {
    if (this.#state === 'stopped') return;
    this.#inPass = true;
    const startMs = this.clock.monotonicMs();
    try {
      this.metrics.passes++;
      this.#time.beforeInput(startMs);
      this.#takeInput();
      this.#takeFlushes();
      this.#advanceTime();
      this.#applyLoop.run();
      if (this.walShare > this.config.walShareCheckpoint) this.#relieveWal();
      if (this.#awaitingRoom.size > 0 && this.hasRoomFor(0)) for (const wake of this.#awaitingRoom.takeAll()) wake();
      this.#tellLeadership();
      this.#leading.flush();
      this.#liveness.write();
      this.#release();
      this.links.tick(this.#time.lateMs);
      this.#table.flush();
      this.forwarding.flush();
      if (this.#applyLoop.hasWork) {
        this.#applyLoop.runFollowers(this.clock.monotonicMs() - startMs);
        this.#release();
      }
    } catch (error) {
      this.fail(error);
      return;
    } finally {
      this.#inPass = false;
    }
    const nextFlush = this.#awaitingFlush.peek();
    const isFlushed = nextFlush !== undefined && nextFlush.lsn <= this.storage.flushedLsn;
    if (this.#inbox.size > 0 || this.#applyLoop.hasWork || this.#leadershipDirty.size > 0 || isFlushed) this.schedule();
    this.#armTimer();
  }

  /** Sends before it flushes, because a commit waits longer for a follower's flush than for the leader's. */
  #release(): void {
    for (const peer of this.peers.values()) {
      this.#appendSender.flush(peer);
      this.#controlSender.flush(peer);
      for (const window of peer.windows) window.flush();
    }
    if (this.storage.appendedLsn > this.storage.flushedLsn) this.storage.flush();
    this.forwarding.flush();
  }

  #takeInput(): void {
    const inbox = this.#inbox;
    if (inbox.size === 0) return;
    this.#inbox = new Fifo();
    for (let input = inbox.shift(); input !== undefined; input = inbox.shift()) {
      if (typeof input === 'function') input();
      else this.#dispatch.message(input);
    }
  }

  #takeFlushes(): void {
    const { flushedLsn } = this.storage;
    let persisted: Map<GroupReplica, number> | undefined;
    for (let next = this.#awaitingFlush.peek(); next !== undefined; next = this.#awaitingFlush.peek()) {
      if (next.lsn > flushedLsn) break;
      this.#awaitingFlush.shift();
      if (next.replica === undefined) {
        next.done();
        continue;
      }
      next.replica.receivedBytes -= next.receivedBytes;
      this.receivedBytes -= next.receivedBytes;
      persisted ??= new Map();
      persisted.set(next.replica, next.write);
    }
    if (persisted === undefined) return;
    for (const [replica, write] of persisted) {
      if (replica.removed) continue;
      this.step(replica, { kind: 'persisted', nowMs: this.nowMs, write });
      replica.flushesAdvanced();
    }
  }

  #advanceTime(): void {
    const realMs = this.clock.monotonicMs();
    this.metrics.stalledMs += this.#time.afterInput(realMs);
    // Without links, every peer would time out and stopped cores would be stepped.
    if (this.#state === 'closing') return;
    this.deadlines.fire(this.nowMs);
    this.#liveness.tick(realMs);
    this.#degradation.tick(realMs, this.#time.lateMs);
    this.#heartbeats.tick();
    if (this.nowMs < this.#nextReviewMs) return;
    this.#nextReviewMs = this.nowMs + this.config.reviewIntervalMs;
    this.#leading.review();
    this.#catchUpSender.review();
  }

  #armTimer(): void {
    if (this.#state === 'stopped') return;
    const { reviewIntervalMs, timeStepMaxMs, heartbeatIntervalMs } = this.config;
    const isIdle =
      this.#awaitingFlush.size === 0 && this.#degradation.isIdle && !this.#liveness.mayTimeOut(heartbeatIntervalMs);
    // Silent peers, slow flushes and pauses are found by looking often.
    const lookMs = isIdle
      ? this.nowMs + reviewIntervalMs
      : Math.min(this.#nextReviewMs, this.nowMs + timeStepMaxMs / 2);
    this.#time.wakeBy(Math.min(this.deadlines.nextMs, this.#heartbeats.nextMs, lookMs));
  }

  step(replica: GroupReplica, event: RaftEvent): Effects {
    const { core } = replica;
    assert(
      this.#inPass && core !== undefined && !replica.removed,
      'A core is stepped in a pass, while its replica exists',
    );
    const effects = core.step(event);
    if (replica.stateLost !== undefined && core.leaderId !== 0) this.#lifecycle.renew(replica);
    if (effects.write > 0) this.#write(replica, effects);
    if (core.leaderId !== 0) replica.openVote = undefined;
    if (effects.membershipChanged) {
      replica.membershipChanged();
      this.#heartbeats.votersChanged();
    }
    if (effects.leadershipChanged) this.#leadershipChanged(replica);
    if (effects.membershipChanged || effects.leadershipChanged) this.#leading.changed(replica);
    for (const message of effects.send) this.#send(replica, message);
    for (const follower of effects.needSnapshot) this.#catchUpSender.start(replica, follower);
    if (effects.reads.length > 0) replica.confirmReads(effects.reads);
    if (effects.applyIndex > replica.applyTarget) {
      replica.applyTarget = effects.applyIndex;
      this.#applyLoop.offer(replica);
    }
    const { deadlineMs } = effects;
    if (deadlineMs !== replica.deadlineMs) {
      // Let time advance before the same core fires again.
      this.deadlines.schedule(replica, deadlineMs <= this.nowMs ? this.nowMs + 1 : deadlineMs);
    }
    if (core.quarantined) this.#repair.consider(replica);
    return effects;
  }

  #write(replica: GroupReplica, effects: Effects): void {
    const { storage } = this;
    const { replicaId } = replica;
    let lsn: Lsn | undefined;
    let receivedBytes = 0;
    if (effects.hardState !== undefined) {
      if (effects.hardState.votedFor === replicaId) this.metrics.electionsStarted++;
      lsn = storage.setHardState(replicaId, effects.hardState);
    }
    if (effects.truncateFrom !== undefined) lsn = storage.truncate(replicaId, effects.truncateFrom);
    if (effects.append.length > 0) {
      assert(!replica.frozen, 'A replica must not append entries while it installs a snapshot');
      lsn = storage.appendEntries(replicaId, effects.append, effects.commitIndex);
      if (replica.role === 'leader') {
        this.#leading.appended(replica);
      } else {
        for (const entry of effects.append) receivedBytes += payloadBytes(entry);
        replica.receivedBytes += receivedBytes;
        this.receivedBytes += receivedBytes;
      }
    }
    assert(lsn !== undefined, 'A step with a write number must write something');
    this.#awaitingFlush.push({ lsn, replica, write: effects.write, receivedBytes });
    if (effects.hardState !== undefined && effects.hardState.votedFor !== 0) replica.voted(lsn);
  }

  afterFlush(lsn: Lsn, done: () => void): void {
    const last = this.#awaitingFlush.last();
    // Keep the queue in LSN order.
    this.#awaitingFlush.push({ lsn: last !== undefined && last.lsn > lsn ? last.lsn : lsn, done });
    this.schedule();
  }

  #leadershipChanged(replica: GroupReplica): void {
    const { role, currentTerm } = replica;
    this.#leadershipDirty.add(replica);
    this.#following.reviewGroup(replica.groupId);
    const { ledTerm } = replica;
    if (role === 'leader') {
      if (ledTerm === undefined) this.metrics.leadershipsWon++;
      replica.ledTerm = currentTerm;
      if (replica.damage !== undefined) {
        // An appointed leader's log is the group's log now, whatever it had lost.
        this.storage.repaired(replica.replicaId);
        replica.damage = undefined;
      }
      this.#applyLoop.hurry(replica);
    } else if (ledTerm !== undefined) {
      this.metrics.leadershipsLost++;
      this.#leadershipLost(replica);
    }
    // The replay of recovered entries waits for a leader.
    if (replica.leader !== undefined) this.#applyLoop.offer(replica);
  }

  #leadershipLost(replica: GroupReplica): void {
    replica.ledTerm = undefined;
    for (const stream of replica.streams.values()) stream.reset();
    this.metrics.proposalsUnknown += replica.proposals.abandon();
    this.#catchUpSender.leadershipLost(replica);
    replica.transfer?.end(true);
    replica.change?.advance();
  }

  /** Notifies state machines once per pass, when all the state that they may read is up to date. */
  #tellLeadership(): void {
    if (this.#leadershipDirty.size === 0) return;
    const dirty = [...this.#leadershipDirty];
    this.#leadershipDirty.clear();
    for (const replica of dirty) if (!replica.removed) replica.stateMachine.leadershipChanged?.();
  }

  #applied(replica: GroupReplica): void {
    replica.answerReadsApplied();
    replica.flushesAdvanced();
    replica.change?.advance();
    this.#lifecycle.applied(replica);
    if (replica.core !== undefined) this.#checkpointer.considerSize(replica);
  }

  #replicaStarted(replica: GroupReplica): void {
    this.deadlines.schedule(replica, replica.core!.deadlineMs);
    this.#following.replicaStarted(replica);
    this.#heartbeats.votersChanged();
    this.#leadershipDirty.add(replica);
    // A sole voter need not wait for a timeout.
    if (replica.campaignOnStart || isOnlyVoter(replica)) replica.campaignNow();
    if (replica.initialState !== undefined) this.#initialStates.begin(replica, replica.initialState);
  }

  #replicaRemoved(replica: GroupReplica): void {
    this.#catchUpSender.leadershipLost(replica);
    this.#catchUpReceiver.removed(replica);
    this.#initialStates.removed(replica);
    this.#heartbeats.votersChanged();
    this.#leading.changed(replica);
    this.#following.reviewGroup(replica.groupId);
  }

  #relieveWal(): void {
    this.#checkpointer.relieve();
    if (this.walShare > this.config.walShareProposals) this.#catchUpSender.releaseHolds(0);
  }

  /**
   * A checkpoint can replace an applied entry, and lagging followers then get a catch-up. An unapplied entry is lost on
   * this broker: the next start detects that and quarantines the replica.
   */
  #entryDamaged(replica: GroupReplica, index: LogIndex, error: DamageError): void {
    const { groupId, replicaId } = replica;
    if (index > replica.appliedIndex) return this.fail(error);
    this.log.error(
      { groupId, replicaId, index, reason: error.message },
      'An applied entry in the WAL is corrupt; replacing it with a checkpoint',
    );
    this.#catchUpSender.releaseHoldsOf(replica);
    this.#checkpointer.request(replica);
  }

  #pressure(replicaIds: readonly ReplicaId[]): void {
    this.#catchUpSender.releaseHolds(HOLD_MS_MIN);
    for (const replicaId of replicaIds) {
      const replica = this.replicasById.get(replicaId);
      if (replica !== undefined) this.#checkpointer.request(replica);
    }
  }

  #send(replica: GroupReplica, message: OutboundMessage): void {
    const brokerId = replica.brokerOf(message.to);
    const peer = brokerId === undefined ? undefined : this.peers.get(brokerId);
    if (peer?.link === undefined) return;
    if (message.kind === 'appendRange') {
      if (replica.withholding.isFrom(peer.brokerId)) return;
      const stream = replica.streamTo(message.to);
      if (stream !== undefined) this.#appendSender.offer(stream, message);
    } else if (message.kind === 'appendEntriesResponse' && message.accepted && replica.groupId !== METADATA_GROUP_ID) {
      peer.acknowledgements.push(message);
    } else {
      // Only the first grant counts, or a candidate that cannot win would keep this replica waiting.
      if (message.kind === 'preVoteResponse' && message.granted) replica.openVote ??= { flushedMs: this.nowMs };
      this.sendControl(peer, { kind: 'raft', message });
    }
  }

  sendControl(peer: Peer, item: PeerItem): void {
    this.#controlSender.add(peer, item);
  }

  sendItem(peer: Peer, channel: Channel, item: PeerItem): boolean {
    if (peer.link === undefined) return false;
    return this.transport.send(peer.brokerId, channel, encodePeerItem(item));
  }

  resetLink(peer: Peer, reason: string): void {
    this.log.warn({ peer: peer.brokerId, reason }, 'Resetting the link to a peer');
    this.transport.reset(peer.brokerId, reason);
  }

  #writable(brokerId: BrokerId, channel: Channel): void {
    const peer = this.peers.get(brokerId);
    if (peer?.link === undefined) return;
    if (channel === CHANNEL.bulk) {
      this.#bulkSender.writable(peer);
      this.#catchUpSender.writable(peer);
      this.#catchUpReceiver.writable(peer);
    } else if (channel === CHANNEL.control) {
      this.#controlSender.writable(peer);
    }
  }

  #linkUp(link: LinkInfo): void {
    const peer = this.peers.get(link.brokerId);
    if (peer === undefined) return;
    this.#liveness.linkUp(peer, link);
    this.forwarding.linkChanged(peer);
  }

  #linkDown(brokerId: BrokerId, reason: LinkDownReason): void {
    const peer = this.peers.get(brokerId);
    if (peer === undefined) return;
    this.#liveness.linkDown(peer, reason);
    this.#catchUpSender.linkDown(peer);
    this.#catchUpReceiver.linkDown(peer);
    this.#requests.linkDown(peer);
    this.forwarding.linkChanged(peer);
  }

  reviewFollowing(replica: GroupReplica): void {
    this.#following.reviewGroup(replica.groupId);
  }

  requestRead(replica: GroupReplica, requestId: number): void {
    this.#leading.requestRead(replica, requestId);
  }

  setPeers(addresses: readonly PeerAddress[]): void {
    // The metadata may still change, and brokers may introduce themselves, after the links are closed.
    if (this.#state === 'closing' || this.#state === 'stopped') return;
    for (const { brokerId } of addresses) {
      if (!this.peers.has(brokerId)) this.peers.set(brokerId, new Peer(brokerId, this));
    }
    const wanted = new Set(addresses.map(({ brokerId }) => brokerId));
    const gone = [...this.peers.values()].filter(({ brokerId }) => !wanted.has(brokerId));
    this.transport.setPeers(addresses);
    if (gone.length === 0) return;
    this.enqueue(() => {
      for (const peer of gone) {
        this.#linkDown(peer.brokerId, 'refused');
        this.peers.delete(peer.brokerId);
      }
    });
  }

  get(groupId: GroupId): RaftGroup | undefined {
    return this.replicas.get(groupId);
  }

  all(): Iterable<RaftGroup> {
    return this.replicas.values();
  }

  create(group: CreateGroup): RaftGroup {
    return this.#lifecycle.create(group);
  }

  remove(groupId: GroupId, replicaId: ReplicaId): Promise<void> {
    return this.#lifecycle.remove(groupId, replicaId);
  }

  leaderOf(groupId: GroupId): LeaderAnnouncement | undefined {
    return this.#table.leaderOf(groupId);
  }

  onLeadersChanged(listener: (groups: readonly GroupId[]) => void): void {
    this.#table.onChanged(listener);
  }

  isBrokerStalled(broker: BrokerId): boolean {
    return this.peers.get(broker)?.stalled === true;
  }

  isBrokerDegraded(broker: BrokerId): boolean {
    if (broker === this.brokerId) return this.degradedBy !== undefined;
    return this.peers.get(broker)?.health.isDegraded === true;
  }

  delayOf(peer: BrokerId): number {
    return this.peers.get(peer)?.delayMs ?? 0;
  }

  onBrokerStalled(listener: () => void): void {
    this.#liveness.onStalled(listener);
  }

  isDiskFullOn(broker: BrokerId): boolean {
    return broker === this.brokerId ? this.diskFull : this.peers.get(broker)?.diskFull === true;
  }

  isBrokerDown(broker: BrokerId): boolean {
    return this.peers.get(broker)?.isDown === true;
  }

  isBrokerLive(broker: BrokerId): boolean {
    return broker === this.brokerId || this.peers.get(broker)?.live === true;
  }

  featureLevelOf(broker: BrokerId): number | undefined {
    if (broker === this.brokerId) return this.#options.featureLevel ?? HIGHEST_FEATURE_LEVEL;
    return this.peers.get(broker)?.link?.featureLevel;
  }

  laggingFollowers(): Iterable<LaggingFollower> {
    return laggingFollowers(this, this.#catchUpSender);
  }

  startsOf(broker: BrokerId, withinMs: number): number {
    return this.peers.get(broker)?.starts.since(this.nowMs - withinMs) ?? 0;
  }

  clientAddressesOf(broker: BrokerId): readonly NamedAddress[] | undefined {
    if (broker === this.brokerId) return this.#options.clientAddresses;
    return this.peers.get(broker)?.clientAddresses;
  }

  get livenessChangedAtMs(): ReadonlyMap<BrokerId, number> {
    return this.#liveness.changedAtMs;
  }

  onBrokerLivenessChanged(listener: LivenessListener): void {
    this.#liveness.onChanged(listener);
  }

  request(to: BrokerId, service: string, payload: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    return this.#requests.request(to, service, payload, timeoutMs);
  }

  serve(service: string, handler: (from: BrokerId, payload: Uint8Array) => Promise<Uint8Array>): void {
    this.#requests.serve(service, handler);
  }

  followersOf(groupId: GroupId): readonly FollowerState[] {
    const replica = this.replicas.get(groupId);
    return replica === undefined ? [] : followerStates(this, replica);
  }

  wallClockOf(broker: BrokerId): number | undefined {
    const peer = this.peers.get(broker);
    if (peer?.wallMs === undefined) return undefined;
    return peer.wallMs + this.clock.monotonicMs() - peer.wallHeardMs;
  }

  linkedBrokers(): BrokerId[] {
    return [...this.peers.values()].filter(({ live }) => live).map(({ brokerId }) => brokerId);
  }

  liveStoreOf(broker: BrokerId): string | undefined {
    if (broker === this.brokerId) return this.storeId;
    const peer = this.peers.get(broker);
    return peer?.live === true ? peer.link?.storeId : undefined;
  }

  dropLinksTo(storeIds: ReadonlySet<string>): void {
    for (const peer of this.peers.values()) {
      if (peer.link !== undefined && storeIds.has(peer.link.storeId))
        this.resetLink(peer, "The peer's data directory is retired");
    }
  }

  reportReplica(groupId: GroupId): ReplicaReport | undefined {
    const replica = this.replicas.get(groupId);
    return replica && reportReplica(this, replica);
  }

  unappliedCommands(groupId: GroupId): AsyncIterable<AppliedEntry> | undefined {
    const replica = this.replicas.get(groupId);
    return replica && replica.appliedIndex < replica.lastIndex ? unappliedCommands(this, replica) : undefined;
  }

  adoptState(replicaId: ReplicaId, checkpoint: StateCheckpoint): Promise<boolean> {
    return new Promise((resolve) => this.enqueue(() => this.#lifecycle.adopt(replicaId, checkpoint, resolve)));
  }

  appointLeader(groupId: GroupId, seen: SeenSurvivor, appointment: Appointment): Promise<boolean> {
    return new Promise((resolve) =>
      this.enqueue(() => {
        const replica = this.replicas.get(groupId);
        resolve(replica !== undefined && appointLeader(this, replica, seen, appointment));
      }),
    );
  }

  /** Corrupt replicas that are not repaired yet. Those marked `identity` do not run: the controller replaces them. */
  damagedReplicas(): {
    readonly groupId: GroupId;
    readonly replicaId: ReplicaId;
    readonly kind: 'entries' | 'identity';
  }[] {
    const damaged = [];
    for (const { groupId, replicaId, damage, core } of this.replicas.values()) {
      if (damage !== undefined && core?.quarantined !== false) damaged.push({ groupId, replicaId, kind: damage.kind });
    }
    return damaged;
  }

  /** Replicas that wait for their initial state, with the last error if a read failed. */
  replicasAwaitingState(): { readonly groupId: GroupId; readonly problem: string | undefined }[] {
    return Array.from(this.#initialStates.waiting(), ({ replica, problem }) => ({ groupId: replica.groupId, problem }));
  }

  /** True while recovered, committed entries are still being applied. */
  get isReplaying(): boolean {
    return this.#lifecycle.isReplaying;
  }

  /** True while a flush has waited for longer than the limit. */
  get isDiskStalled(): boolean {
    return this.#liveness.ownDiskStalled;
  }

  /** Releases the group's applied entries from the WAL. */
  checkpoint(groupId: GroupId): void {
    this.enqueue(() => {
      const replica = this.replicas.get(groupId);
      if (replica !== undefined) this.#checkpointer.request(replica);
    });
  }

  /** Replaces a corrupt checkpoint from the intact state in memory, even if nothing was applied since. */
  checkpointAgain(groupId: GroupId): void {
    this.enqueue(() => {
      const replica = this.replicas.get(groupId);
      if (replica !== undefined) this.#checkpointer.again(replica);
    });
  }

  transferAll(timeoutMs: number): Promise<void> {
    return resignAll(this, this.#options.timers, timeoutMs, () => this.#state === 'running');
  }
}

function isOnlyVoter({ membership, replicaId }: GroupReplica): boolean {
  const { voters, votersOutgoing } = membership;
  return voters.length === 1 && votersOutgoing.length === 0 && voters[0]!.replicaId === replicaId;
}
