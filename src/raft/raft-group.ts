/**
 * What the broker sees of one replica of one group, and of all of them. Implemented by the driver (raft-driver.ts), which runs the pure cores of all groups of
 * this broker on the WAL and the transport.
 */
import type { BrokerId, GroupId, LogIndex, ReplicaId, Term } from '../std/brands.ts';
import type { Survivor } from './core/choose-survivor.ts';
import type { Appointment, Member, Membership, Role } from './core/types.ts';
import type { StateMachine } from './state-machine.ts';
import type { NamedAddress } from './transport.ts';

/** How a proposal ends; exactly once. */
export type ProposalOutcome =
  /** Applied at its (index, term); `result` is what {@link StateMachine.apply} returned. */
  | { kind: 'applied'; index: LogIndex; term: Term; result: unknown }
  /** Never entered the log: not leader, not ready, over the limit of uncommitted bytes, or larger than an entry can ever be. Nothing was written. */
  | { kind: 'refused'; reason: 'notLeader' | 'notReady' | 'overloaded' | 'tooLarge' | 'diskFull' }
  /** Overwritten or stepped down: may or may not be in the log of the next leader. */
  | { kind: 'unknown' };

export interface ProposalOptions {
  /** Above a majority, it delays `applied` until so many voters flushed the command (min.insync.replicas). */
  readonly requiredFlushes?: number;
  /** For what clients write. Everything else goes on below the first mark, as only that makes room again. */
  readonly isRefusedOnFullDisk?: boolean;
  /** CRC-32C of the payload, of whoever knows it without reading the payload again. */
  readonly payloadChecksum?: number;
}

export interface RaftGroup {
  readonly groupId: GroupId;
  readonly replicaId: ReplicaId;
  readonly role: Role;
  readonly currentTerm: Term;
  readonly leader: BrokerId | undefined;
  /** Leader whose own-term entry is committed and applied: only then may it decide anything. */
  readonly isReady: boolean;
  readonly membership: Membership;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** What this store knew committed when it started, 0 for a replica made since. More than {@link appliedIndex} where damage took some of it: this store may have acted on what it does not know now. */
  readonly commitIndexAtStart: LogIndex;
  /** Leader only: brokers of voters with a live session that are no more than replica.lag.time.max.ms behind, itself included. */
  readonly inSyncBrokers: readonly BrokerId[];
  readonly uncommittedBytes: number;
  /** Payload of the largest entry that is taken, as far as this broker knows the level of the cluster. */
  readonly entryBytesMax: number;
  readonly stateMachine: StateMachine;

  /**
   * Proposes one command, given in pieces that must never change again. Synchronous up to the WAL's buffer: commands are logged in call order. `done` is called exactly once, never before
   * propose returns.
   */
  propose(payload: readonly Uint8Array[], done: (outcome: ProposalOutcome) => void, options?: ProposalOptions): void;
  /** Whether a proposal of so many bytes would be taken now and not be refused as `overloaded`. */
  hasRoomFor(bytes: number): boolean;
  /** Calls back once, when there may be room again after {@link hasRoomFor} said no; who waits longer is called earlier. */
  whenRoom(callback: () => void): void;
  /** Linearizable read: calls back with true once everything committed before the call is applied here and leadership was confirmed by a quorum afterwards (ReadIndex). */
  readBarrier(done: (confirmed: boolean) => void): void;
  /** Resolves when the transfer took effect or failed. Without target: the most caught-up live voter, preferred brokers first. */
  transferLeadership(target?: BrokerId): Promise<boolean>;
  /** Starts an election now; used by the preferred replica of a new group. Called again before it has a majority of pre-votes, it asks again; a candidate or leader is left alone. */
  campaign(): void;
  /**
   * Leader only: moves the group to `target` voters: learners, catch-up, joint configuration, final. `learners` are who stays a learner in the final configuration (brokers that only
   * follow the metadata group); default none. With `target` equal to the voters in force only the learners change, in one simple step that does not wait for their catch-up. Resolves true once the
   * final configuration is committed, false when leadership was lost, a later call took its place or it made no progress: the caller tries again.
   * A configuration that is in force is written again, for a first replica that was created late and had to guess it.
   */
  changeVoters(target: Membership['voters'], learners?: Membership['learners']): Promise<boolean>;
}

/** Who leads a group, as its leader announced it to this broker; the highest term wins. */
export interface LeaderAnnouncement {
  readonly groupId: GroupId;
  readonly leader: BrokerId;
  readonly term: Term;
  readonly ready: boolean;
  readonly inSync: readonly BrokerId[];
}

/**
 * A new group that goes on from a state which was captured elsewhere. Its first entry follows `index`, in a term above `term`: both above all that the captured group ever had, and the same for all replicas.
 */
export interface GroupSeed {
  readonly index: LogIndex;
  readonly term: Term;
}

export interface CreateGroup {
  readonly groupId: GroupId;
  readonly replicaId: ReplicaId;
  readonly membership: Membership;
  /** Given back to the state-machine factory on restart: what the state machine is (topic id, partition …), opaque to the driver. */
  readonly descriptor: Uint8Array;
  /** The replica neither votes nor leads before it has the state, from where the driver's `readSeed` finds it or from a leader. */
  readonly seed?: GroupSeed | undefined;
}

/** What a replica can give to a group that has no leader. */
export type ReplicaReport =
  | { readonly kind: 'survivor'; readonly survivor: Survivor }
  | { readonly kind: 'stateLost'; readonly member: Member; readonly term: Term }
  | { readonly kind: 'voteForgotten'; readonly member: Member }
  /** It has a leader after all, or is starting or being filled. */
  | { readonly kind: 'busy' };

export type SeenSurvivor = Pick<Survivor, 'replicaId' | 'term' | 'lastIndex'>;

/** What recovering from the loss of a majority needs of one broker's groups. */
export interface RecoverableGroups {
  readonly storeId: string;
  linkedBrokers(): readonly BrokerId[];
  /** The store that a broker runs with, this one included; undefined if it is not live. */
  liveStoreOf(broker: BrokerId): string | undefined;
  dropLinksTo(storeIds: ReadonlySet<string>): void;
  /** Undefined if this broker has no replica of the group. */
  reportReplica(groupId: GroupId): ReplicaReport | undefined;
  /** Resolves with false, and does nothing, if the replica is no longer as it was seen. */
  appointLeader(groupId: GroupId, seen: SeenSurvivor, appointment: Appointment): Promise<boolean>;
}

/** All groups of one broker. */
export interface RaftGroups {
  get(groupId: GroupId): RaftGroup | undefined;
  all(): Iterable<RaftGroup>;
  /** Creates a replica (durable before it takes part). A replica id that exists already is returned as it is. */
  create(group: CreateGroup): RaftGroup;
  /** Deletes a replica and its data; only on a committed tombstone. Resolves when frames and files are gone durably. */
  remove(groupId: GroupId, replicaId: ReplicaId): Promise<void>;
  /** Latest announcement; undefined if none was heard, or if the leader's broker died, or its link is down, since. */
  leaderOf(groupId: GroupId): LeaderAnnouncement | undefined;
  /** Called after announcements changed (batched per loop turn). */
  onLeadersChanged(listener: (groups: readonly GroupId[]) => void): void;
  isBrokerLive(broker: BrokerId): boolean;
  /** Another broker's heartbeats say that its flushes stand still, because its disk hangs or has no byte left. */
  isBrokerStalled(broker: BrokerId): boolean;
  onBrokerStalled(listener: () => void): void;
  /** The highest feature level that a broker knows, as it said on its link; undefined without one. */
  featureLevelOf(broker: BrokerId): number | undefined;
  /** How often another broker started within so long, as far as it was seen since the start of this one. */
  startsOf(broker: BrokerId, withinMs: number): number;
  /** Where clients reach a broker, as it said on its link; undefined if it did not. */
  clientAddressesOf(broker: BrokerId): readonly NamedAddress[] | undefined;
  onBrokerLivenessChanged(listener: (broker: BrokerId, live: boolean) => void): void;
  /** What the wall clock of another broker shows now, going by its last heartbeat: a clock goes on while its broker is away. Undefined if none was heard since the start. */
  wallClockOf(broker: BrokerId): number | undefined;

  /** Request to another broker over the control channel; rejects on time-out or when the link goes down. Handlers answer; errors travel as error text. */
  request(to: BrokerId, service: string, payload: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  serve(service: string, handler: (from: BrokerId, payload: Uint8Array) => Promise<Uint8Array>): void;

  /** Resigns all leaderships to live voters; for a graceful stop. Resolves when done or after timeoutMs. */
  transferAll(timeoutMs: number): Promise<void>;
}
