/** The broker's interface to its Raft groups, implemented in driver/raft-driver.ts and driver/group-replica.ts. */
import type { BrokerId, GroupId, LogIndex, ReplicaId, Term } from '../std/brands.ts';
import type { Survivor } from './core/choose-survivor.ts';
import type { Appointment, Member, Membership, Role } from './core/types.ts';
import type { AppliedEntry, StateCheckpoint, StateMachine } from './state-machine.ts';
import type { NamedAddress } from './transport.ts';

/** Each proposal has exactly one outcome. */
export type ProposalOutcome =
  /** Applied at its (index, term); `result` is what {@link StateMachine.apply} returned. */
  | { kind: 'applied'; index: LogIndex; term: Term; result: unknown }
  /** Nothing was written. `overloaded`: too many uncommitted bytes. `tooLarge`: no entry can be this large. */
  | { kind: 'refused'; reason: 'notLeader' | 'notReady' | 'overloaded' | 'tooLarge' | 'diskFull' }
  /** Overwritten or stepped down: may or may not be in the log of the next leader. */
  | { kind: 'unknown' };

export interface ProposalOptions {
  /** If above a majority, delays `applied` until this many voters have flushed the command (min.insync.replicas). */
  readonly requiredFlushes?: number;
  /** Set for client writes. Other commands are accepted on a nearly full disk, because only they can free space. */
  readonly isRefusedOnFullDisk?: boolean;
  /** CRC-32C of the payload, if the proposer already has it. */
  readonly payloadChecksum?: number;
}

export interface RaftGroup {
  readonly groupId: GroupId;
  readonly replicaId: ReplicaId;
  readonly role: Role;
  readonly currentTerm: Term;
  readonly leader: BrokerId | undefined;
  /** A leader may make decisions only after an entry of its own term is committed and applied. */
  readonly isReady: boolean;
  readonly membership: Membership;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /**
   * The commit index known at startup; 0 for a newer replica. If corruption lost committed entries, it stays above
   * {@link appliedIndex} until the repair: this store may have acted on entries that it no longer has.
   */
  readonly commitIndexAtStart: LogIndex;
  /** Leader only: the ISR. Live voters that lag by at most replica.lag.time.max.ms, the leader included. */
  readonly inSyncBrokers: readonly BrokerId[];
  /** This replica follows a live leader that lists it in the ISR, and is not quarantined or receiving a snapshot. */
  readonly isInSyncFollower: boolean;
  readonly uncommittedBytes: number;
  /** The largest entry payload at the cluster's feature level, as far as this broker knows it. */
  readonly entryBytesMax: number;
  readonly stateMachine: StateMachine;

  /** Leader only: the broker's replica is in the ISR, and has the leader's entries or is about to get them. */
  isKeepingUp(broker: BrokerId): boolean;
  /** Commands are logged in call order. The pieces must never change. Calls `done` once, never synchronously. */
  propose(payload: readonly Uint8Array[], done: (outcome: ProposalOutcome) => void, options?: ProposalOptions): void;
  /** False if a proposal of this size would now be rejected as `overloaded`. */
  hasRoomFor(bytes: number): boolean;
  /** Calls back once when {@link hasRoomFor} may be true again, in the order of the calls. */
  whenRoom(callback: () => void): void;
  /** ReadIndex: true once all earlier commits are applied and a quorum has confirmed the leader after this call. */
  readBarrier(done: (confirmed: boolean) => void): void;
  /** Resolves with whether the leadership ended. The default target is the most caught-up live voter. */
  transferLeadership(target?: BrokerId): Promise<boolean>;
  /** Starts or repeats a pre-vote, for the preferred replica of a new group. A candidate or leader ignores it. */
  campaign(): void;
  /**
   * Leader only: changes the voters to `target`, by way of learners, catch-up and a joint configuration. `learners`
   * (default none) remain in the final configuration, such as brokers that only follow the metadata. If the voters are
   * unchanged, the learners change in one step, without waiting for them. An unchanged configuration is written again,
   * for an initial replica that was created late and had to guess it.
   *
   * Resolves true once the final configuration is committed. Resolves false, and the caller retries, if leadership is
   * lost, a later call replaces this one, or progress stops.
   */
  changeVoters(target: Membership['voters'], learners?: Membership['learners']): Promise<boolean>;
}

/** A group's leader, as announced to this broker. The highest term wins. */
export interface LeaderAnnouncement {
  readonly groupId: GroupId;
  readonly leader: BrokerId;
  readonly term: Term;
  readonly ready: boolean;
  readonly inSync: readonly BrokerId[];
}

/** What a leader knows about another member of its group. */
export interface FollowerState {
  readonly replicaId: ReplicaId;
  /** The end of the log that it has flushed. 0 if it has acknowledged nothing in this term. */
  readonly matchIndex: LogIndex;
  /** Time since its broker's last heartbeat. Infinity if there was none. */
  readonly silentMs: number;
  /** An upper bound on the time since it had the leader's whole log. Infinity if it has not had it in this term. */
  readonly behindMs: number;
}

/**
 * The starting point of a restored group. Its first entry follows `index`, in a term above `term`. Both exceed any
 * value that the original group had, and are the same for all replicas.
 */
export interface InitialState {
  readonly index: LogIndex;
  readonly term: Term;
}

export interface CreateGroup {
  readonly groupId: GroupId;
  readonly replicaId: ReplicaId;
  readonly membership: Membership;
  /** Identifies the state machine (topic id, partition …) for its factory after a restart. Opaque to the driver. */
  readonly descriptor: Uint8Array;
  /** The replica neither votes nor leads until it has the state, from `readInitialState` or from a leader. */
  readonly initialState?: InitialState | undefined;
  /** The term in which an empty replica starts, instead of 0. The replicas need not agree on it. */
  readonly firstTerm?: Term | undefined;
}

/** The condition of a replica whose group has no leader. */
export type ReplicaReport =
  | { readonly kind: 'survivor'; readonly survivor: Survivor }
  | { readonly kind: 'stateLost'; readonly member: Member; readonly term: Term }
  | { readonly kind: 'voteForgotten'; readonly member: Member }
  /** It has a leader after all, is starting, or is installing a state. */
  | { readonly kind: 'busy' };

export type SeenSurvivor = Pick<Survivor, 'replicaId' | 'term' | 'lastIndex'>;

/** The operations for recovering from the loss of a majority. */
export interface RecoverableGroups {
  readonly storeId: string;
  linkedBrokers(): readonly BrokerId[];
  /** The store that a broker runs with, this one included; undefined if it is not live. */
  liveStoreOf(broker: BrokerId): string | undefined;
  dropLinksTo(storeIds: ReadonlySet<string>): void;
  /** Undefined if this broker has no replica of the group. */
  reportReplica(groupId: GroupId): ReplicaReport | undefined;
  /** The rest of the replica's log, committed or not. Undefined if there is none. Ends early if the log changes. */
  unappliedCommands(groupId: GroupId): AsyncIterable<AppliedEntry> | undefined;
  /** Makes a replica without state a survivor. Resolves with false if it has a state or a leader by now. */
  adoptState(replicaId: ReplicaId, checkpoint: StateCheckpoint): Promise<boolean>;
  /** Resolves with false, and does nothing, if the replica is no longer as it was seen. */
  appointLeader(groupId: GroupId, seen: SeenSurvivor, appointment: Appointment): Promise<boolean>;
}

/** `unchangedMs` is the time since the previous change, and undefined when the broker is first seen. */
export type LivenessListener = (broker: BrokerId, live: boolean, unchangedMs: number | undefined) => void;

export interface RaftGroups {
  get(groupId: GroupId): RaftGroup | undefined;
  all(): Iterable<RaftGroup>;
  /** Creates a replica (durable before it takes part). A replica id that exists already is returned as it is. */
  create(group: CreateGroup): RaftGroup;
  /**
   * Deletes a replica and its data, only on a committed deletion marker. Resolves when that is durable. Call it for an
   * unknown replica too, because a crash may have left its files.
   */
  remove(groupId: GroupId, replicaId: ReplicaId): Promise<void>;
  /** Undefined if no leader was announced, or if its broker has since died or lost its link. */
  leaderOf(groupId: GroupId): LeaderAnnouncement | undefined;
  /** Empty unless this broker leads the group. */
  followersOf(groupId: GroupId): readonly FollowerState[];
  /** Called after announcements changed (batched per loop turn). */
  onLeadersChanged(listener: (groups: readonly GroupId[]) => void): void;
  isBrokerLive(broker: BrokerId): boolean;
  /** True if a peer's address refuses connections. A peer that is merely silent may be working with the others. */
  isBrokerDown(broker: BrokerId): boolean;
  /** True if a peer's heartbeats report stalled flushes, because its disk hangs or is completely full. */
  isBrokerStalled(broker: BrokerId): boolean;
  onBrokerStalled(listener: () => void): void;
  /** True if a broker, perhaps this one, has lately been much slower than its peers. */
  isBrokerDegraded(broker: BrokerId): boolean;
  /** How many milliseconds a peer has lately made writes wait. */
  delayOf(peer: BrokerId): number;
  /** The highest feature level that a broker supports, from its handshake; undefined without a link. */
  featureLevelOf(broker: BrokerId): number | undefined;
  /** How many starts of a peer this process has observed in the last `withinMs`. */
  startsOf(broker: BrokerId, withinMs: number): number;
  /** A broker's client addresses, if its latest handshake had any. */
  clientAddressesOf(broker: BrokerId): readonly NamedAddress[] | undefined;
  /** When each peer last came or went, on the monotonic clock. A peer that was never live has no entry. */
  readonly livenessChangedAtMs: ReadonlyMap<BrokerId, number>;
  onBrokerLivenessChanged(listener: LivenessListener): void;
  /** A peer's wall clock, extrapolated from its last heartbeat even while it is offline. Undefined before the first. */
  wallClockOf(broker: BrokerId): number | undefined;

  /** Rejects on a timeout, when the link goes down, or with the message of the handler's error. */
  request(to: BrokerId, service: string, payload: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  serve(service: string, handler: (from: BrokerId, payload: Uint8Array) => Promise<Uint8Array>): void;

  /** Resigns all leaderships to live voters; for a graceful stop. Resolves when done or after timeoutMs. */
  transferAll(timeoutMs: number): Promise<void>;
}

/** Why a broker is much slower than its peers. */
export type DegradedBy = 'disk' | 'cpu' | 'network';

/** What the link to a peer delivered while it was kept full. */
export interface LinkRate {
  readonly to: BrokerId;
  readonly bytesPerSecond: number;
  /** Its ordinary traffic had been filling it. */
  readonly wasFull: boolean;
}

/** A flush that takes longer is reported as slow. */
export const SLOW_FLUSH_MS = 128;
