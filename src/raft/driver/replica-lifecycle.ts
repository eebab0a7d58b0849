/**
 * Creates replicas for the metadata, recovers them from the WAL, and removes them on a committed deletion marker.
 *
 * Recovery restores all state machines before it starts any core, so that no deadline runs while files are still being
 * read. Committed entries after a checkpoint are applied once the group has a leader. That delays only this group,
 * whose leader is not ready until it has applied them. The metadata is replayed first, because everything needs it.
 */
import { assert } from '../../std/assert.ts';
import {
  type GroupId,
  type LogIndex,
  logIndex,
  METADATA_GROUP_ID,
  type ReplicaId,
  type Term,
} from '../../std/brands.ts';
import { DeadlineTimer } from '../../std/deadline-heap.ts';
import type { Random } from '../../std/environment.ts';
import type { HardState, RecoveredReplica } from '../../wal/replica-storage.ts';
import { RaftCore } from '../core/raft-core.ts';
import type { Configuration, Membership, RaftCoreOptions, ReplicationLimits } from '../core/types.ts';
import { DirectoryError } from '../identity/identity-error.ts';
import type { CreateGroup, InitialState, RaftGroup } from '../raft-group.ts';
import { StateDamageError } from '../state-damage-error.ts';
import type { StateCheckpoint, StateMachine } from '../state-machine.ts';
import type { ApplyLoop } from './apply-loop.ts';
import type { DriverContext } from './driver-context.ts';
import { sealEntry } from './entry-checksum.ts';
import { GroupReplica } from './group-replica.ts';
import { installState } from './install-state.ts';
import { membershipCodec } from './membership-codec.ts';
import { decodeCheckpointPayload, decodeReplicaDescriptor, encodeReplicaDescriptor } from './replica-codec.ts';

export const WAL_LOST = 'The WAL was lost';

/** For a replica that may have run on a lost WAL: a term beyond any in which it can have voted. */
export type TermAfterLoss = (replicaId: ReplicaId, initialTerm: Term | undefined) => Term | undefined;

export interface LifecycleOptions {
  readonly termAfterLoss?: TermAfterLoss;
  readonly random: Random;
  readonly createStateMachine: (group: RaftGroup, descriptor: Uint8Array) => StateMachine;
  readonly destroyRemains?: (groupId: GroupId, replicaId: ReplicaId) => Promise<void>;
  readonly replicationLimits?: Partial<ReplicationLimits>;
  readonly apply: ApplyLoop;
  /** Resolves when nothing runs in the state machine. */
  readonly settled: (replica: GroupReplica) => Promise<void>;
  readonly started: (replica: GroupReplica) => void;
  readonly removed: (replica: GroupReplica) => void;
}

/** State machines restored at the same time. */
const RESTORES_MAX = 32;
const RECOVERED_KEPT_MS = 30_000;

type CoreStart = Omit<
  RaftCoreOptions,
  'replicaId' | 'nowMs' | 'random' | 'sealEntry' | 'membershipCodec' | 'electionTimeoutMs' | 'limits' | 'appliedIndex'
>;

export class ReplicaLifecycle {
  readonly #context: DriverContext & {
    readonly replicas: Map<GroupId, GroupReplica>;
    readonly replicasById: Map<ReplicaId, GroupReplica>;
  };
  readonly #options: LifecycleOptions;
  /** Restores in progress. A removal waits for them, so that it does not delete files that are being created. */
  readonly #restoring = new Map<GroupReplica, Promise<void>>();
  readonly #removing = new Map<ReplicaId, Promise<void>>();
  readonly #replaying = new Map<GroupReplica, () => void>();
  /** Replicas that started before applying their recovered commit index, with that index. */
  readonly #catchingUp = new Map<GroupReplica, LogIndex>();
  /** The same for the last recovered index. The newest entries are known to be committed only with a leader. */
  readonly #unapplied = new Map<GroupReplica, LogIndex>();
  #recoveredTimer: DeadlineTimer | undefined;

  constructor(
    context: DriverContext & {
      readonly replicas: Map<GroupId, GroupReplica>;
      readonly replicasById: Map<ReplicaId, GroupReplica>;
    },
    options: LifecycleOptions,
  ) {
    this.#context = context;
    this.#options = options;
  }

  create(group: CreateGroup): GroupReplica {
    const { groupId, replicaId, membership, descriptor, initialState, firstTerm = 0 as Term } = group;
    const existing = this.#context.replicas.get(groupId);
    if (existing !== undefined) {
      assert(existing.replicaId === replicaId, `Group ${groupId} has another replica on this broker`);
      return existing;
    }
    const replica = new GroupReplica(this.#context, groupId, replicaId, membership, undefined);
    this.#register(replica);
    this.#context.storage.createReplica(
      replicaId,
      encodeReplicaDescriptor({ groupId, membership, descriptor, initialState }),
    );
    replica.attach(this.#options.createStateMachine(replica, descriptor));
    const lost = this.#markLost(replica, initialState, 0 as Term);
    if (lost !== undefined) {
      this.#context.enqueue(() => replica.removed || this.#startCore(replica, lost.start));
      return replica;
    }
    replica.initialState = initialState;
    replica.firstTerm = firstTerm;
    const hardState = this.#enterInitialTerm(replica, { currentTerm: 0 as Term, votedFor: 0 });
    const restored = replica.stateMachine.restore(undefined);
    this.#restoring.set(replica, restored);
    restored.then(
      () =>
        this.#context.enqueue(() => {
          this.#restoring.delete(replica);
          if (!replica.removed) this.#startCore(replica, emptyStart(hardState, membership, initialState !== undefined));
        }),
      (error: unknown) => this.#context.fail(error),
    );
    // The next pass flushes the frame, no later than any write that this replica's messages depend on.
    this.#context.schedule();
    return replica;
  }

  /** Elections continue from the initial term. Recovery repeats this, because a crash may have split the creation. */
  #enterInitialTerm({ replicaId, initialState, firstTerm }: GroupReplica, hardState: HardState): HardState {
    const initialTerm = initialState?.term ?? firstTerm;
    if (hardState.currentTerm >= initialTerm) return hardState;
    const entered: HardState = { currentTerm: initialTerm, votedFor: 0 };
    this.#context.storage.setHardState(replicaId, entered);
    return entered;
  }

  /** Quarantines an empty replica if it may have run on a lost WAL. Recovery repeats this too. */
  #markLost(
    replica: GroupReplica,
    initialState: InitialState | undefined,
    knownTerm: Term,
  ): { replica: GroupReplica; start: CoreStart } | undefined {
    const { replicaId, membership } = replica;
    const lostTerm = this.#options.termAfterLoss?.(replicaId, initialState?.term);
    if (lostTerm === undefined) return undefined;
    const hardState: HardState = { currentTerm: Math.max(lostTerm, knownTerm + 1) as Term, votedFor: 0 };
    this.#context.storage.setHardState(replicaId, hardState);
    this.#context.storage.lose(replicaId, WAL_LOST);
    return this.#restoreNothing(replica, hardState, membership, WAL_LOST);
  }

  #register(replica: GroupReplica): void {
    this.#context.replicas.set(replica.groupId, replica);
    this.#context.replicasById.set(replica.replicaId, replica);
  }

  #startCore(replica: GroupReplica, start: CoreStart): void {
    const { groupId } = replica;
    replica.start(
      new RaftCore({
        ...start,
        replicaId: replica.replicaId,
        appliedIndex: replica.appliedIndex,
        nowMs: this.#context.nowMs,
        random: () => this.#options.random.next(),
        sealEntry: (index, term, content) => sealEntry(groupId, index, term, content),
        membershipCodec,
        electionTimeoutMs: this.#context.config.electionTimeoutMs,
        ...(this.#options.replicationLimits === undefined ? {} : { limits: this.#options.replicationLimits }),
      }),
    );
    this.#options.started(replica);
  }

  async recover(): Promise<void> {
    const { storeDamage } = this.#context.storage;
    // No replica of this store may run, even if it looks intact.
    if (storeDamage !== undefined) {
      throw new DirectoryError(`The WAL is corrupt and may have lost votes: ${storeDamage}`, 'replace');
    }
    const recovered = [...this.#context.storage.recovered];
    for (const { damage, descriptor } of recovered) {
      if (damage?.kind !== 'identity' || decodeReplicaDescriptor(descriptor).groupId !== METADATA_GROUP_ID) continue;
      // Nothing can replace a metadata replica, and without it this broker would act on stale metadata forever.
      throw new DirectoryError(
        `The replica of cluster metadata may have forgotten a vote: ${damage.reason}`,
        'replace',
      );
    }
    const starts: { readonly replica: GroupReplica; readonly start: CoreStart }[] = [];
    const worker = async (): Promise<void> => {
      for (let next = recovered.shift(); next !== undefined; next = recovered.shift()) {
        const started = await this.#restore(next);
        if (started !== undefined) starts.push(started);
      }
    };
    await Promise.all(Array.from({ length: RESTORES_MAX }, worker));
    await new Promise<void>((resolve) => {
      this.#context.enqueue(() => {
        // The order must not depend on which files were read first.
        starts.sort((some, other) => some.replica.groupId - other.replica.groupId);
        for (const { replica, start } of starts) {
          if (replica.removed) continue;
          if (start.commitIndex > replica.appliedIndex) this.#catchingUp.set(replica, start.commitIndex);
          if (start.lastIndex > replica.appliedIndex) this.#unapplied.set(replica, start.lastIndex);
          replica.applyTarget = start.commitIndex;
          this.#startCore(replica, start);
        }
        this.#replayLeaderlessLater();
        this.#recoveredTimer = new DeadlineTimer(() => this.#forgetRecovered());
        this.#context.deadlines.schedule(this.#recoveredTimer, this.#context.nowMs + RECOVERED_KEPT_MS);
        if (this.#unapplied.size === 0) this.#forgetRecovered();
        resolve();
      });
    });
  }

  /**
   * Replay waits for a leader, because no request needs the state earlier and the I/O would delay links and elections.
   * A replica that gets no leader replays after a timeout.
   */
  #replayLeaderlessLater(): void {
    const { deadlines, nowMs, config } = this.#context;
    const timer = new DeadlineTimer(() => {
      for (const replica of this.#catchingUp.keys()) this.#options.apply.offer(replica);
    });
    deadlines.schedule(timer, nowMs + 2 * config.electionTimeoutMs);
  }

  /** Restores a replica from its checkpoint. Returns undefined if its core must not start. */
  async #restore(recovered: RecoveredReplica): Promise<{ replica: GroupReplica; start: CoreStart } | undefined> {
    const { replicaId, checkpoint, lastIndex, termRuns, damage } = recovered;
    const { groupId, membership: initial, descriptor, initialState } = decodeReplicaDescriptor(recovered.descriptor);
    const payload = checkpoint === undefined ? undefined : decodeCheckpointPayload(checkpoint.payload);
    const membership = payload?.membership ?? initial;
    const checkpointIndex = checkpoint?.index ?? logIndex(0);
    const checkpointTerm = checkpoint?.term ?? (0 as Term);
    const replica = new GroupReplica(this.#context, groupId, replicaId, membership, damage);
    replica.membershipHistory.reset(checkpointIndex, membership);
    replica.appliedIndex = checkpointIndex;
    replica.appliedTerm = checkpointTerm;
    replica.checkpointIndex = checkpointIndex;
    replica.commitIndexAtStart = logIndex(Math.max(checkpointIndex, recovered.commitHint));
    this.#register(replica);
    replica.attach(this.#options.createStateMachine(replica, descriptor));
    const isBlank = checkpoint === undefined && damage === undefined && lastIndex === 0;
    const lost = isBlank ? this.#markLost(replica, initialState, recovered.hardState.currentTerm) : undefined;
    if (lost !== undefined) return lost;
    // A replica that lost its state must not return to the initial one: a leader has the later entries.
    if (checkpoint === undefined && damage === undefined) replica.initialState = initialState;
    const hardState = this.#enterInitialTerm(replica, recovered.hardState);
    // The WAL has lost its state. As with unreadable files, the files stay until there is a leader.
    if (damage !== undefined && checkpoint === undefined && lastIndex === 0)
      return this.#restoreNothing(replica, hardState, membership, damage.reason);
    try {
      await replica.stateMachine.restore(
        checkpoint === undefined || payload === undefined
          ? undefined
          : { index: checkpoint.index, term: checkpoint.term, payload: payload.state },
      );
    } catch (error) {
      if (!(error instanceof StateDamageError) || checkpoint === undefined) throw error;
      return this.#restoreNothing(replica, hardState, membership, error.message);
    }
    if (damage !== undefined && damage.reason !== WAL_LOST)
      this.#context.log.error(
        { event: 'replica-data-lost', groupId, replicaId, ...damage },
        'A replica lost data to disk corruption',
      );
    const commitIndex = logIndex(Math.min(replica.commitIndexAtStart, lastIndex));
    if (groupId === METADATA_GROUP_ID) await this.#replay(replica, commitIndex);
    // Corruption may have lost a vote. Running under this id again could elect a second leader.
    if (damage?.kind === 'identity') return undefined;
    const configurations: Configuration[] = [{ index: checkpointIndex, membership }];
    for (const index of recovered.configurationIndexes) {
      const [entry] = await this.#context.storage.readEntries(replicaId, index, index, 1);
      assert(entry?.index === index, 'A configuration entry can be read');
      configurations.push({ index, membership: membershipCodec.decode(entry.payload) });
    }
    const quarantined = damage !== undefined || replica.initialState !== undefined;
    return {
      replica,
      start: {
        hardState,
        checkpointIndex,
        checkpointTerm,
        lastIndex,
        termRuns,
        configurations,
        commitIndex,
        quarantined,
      },
    };
  }

  /**
   * The state cannot be restored, so the core starts empty and quarantined, but keeps its term and vote. Nothing is
   * deleted yet: if a majority is in this condition, no leader can be elected and these files may be the last copy.
   */
  #restoreNothing(
    replica: GroupReplica,
    hardState: HardState,
    membership: Membership,
    reason: string,
  ): { replica: GroupReplica; start: CoreStart } | undefined {
    const { groupId, replicaId, damage } = replica;
    const none = logIndex(0);
    replica.stateLost = reason;
    replica.frozen = true;
    replica.damage = { kind: damage?.kind ?? 'entries', fromIndex: logIndex(1), reason };
    replica.appliedIndex = none;
    replica.appliedTerm = 0 as Term;
    replica.checkpointIndex = none;
    replica.membershipHistory.reset(none, membership);
    if (reason !== WAL_LOST)
      this.#context.log.error(
        { event: 'replica-state-lost', groupId, replicaId, reason },
        membership.voters.length + membership.votersOutgoing.length > 1
          ? 'A replica lost its state to disk corruption, and is quarantined until a leader has re-replicated it'
          : 'The only replica of a group lost its state to disk corruption, so the group is offline',
      );
    if (replica.damage.kind === 'identity') return undefined;
    return {
      replica,
      start: emptyStart(hardState, membership, true),
    };
  }

  /**
   * Discards the data of a replica with a lost state once it follows a leader. That leader was elected without it, and
   * so has every committed entry (Raft paper, section 5.4.3). The frame is flushed before the files are deleted, so a
   * crash in between leaves nothing to restore.
   */
  renew(replica: GroupReplica): void {
    const { storage, log } = this.#context;
    const { groupId, replicaId, stateLost } = replica;
    assert(stateLost !== undefined && replica.frozen, 'Only a replica without state is renewed');
    replica.stateLost = undefined;
    log.info(
      { event: 'replica-renewed', groupId, replicaId },
      'Re-replicating a replica without state from its leader',
    );
    this.#context.afterFlush(storage.lose(replicaId, stateLost), () => {
      if (replica.removed) return;
      const restored = replica.stateMachine.restore(undefined);
      this.#restoring.set(replica, restored);
      restored.then(
        () =>
          this.#context.enqueue(() => {
            this.#restoring.delete(replica);
            replica.frozen = false;
          }),
        (error: unknown) => this.#context.fail(error),
      );
    });
  }

  /** Within a pass. The replica stays quarantined, and knows no member but itself until a leader is appointed. */
  adopt(replicaId: ReplicaId, checkpoint: StateCheckpoint, done: (isAdopted: boolean) => void): void {
    const context = this.#context;
    const replica = context.replicasById.get(replicaId);
    if (replica?.stateLost !== WAL_LOST || replica.core?.leaderId !== 0) return done(false);
    replica.stateLost = undefined;
    const voters = [{ replicaId, brokerId: context.brokerId, storeId: context.storeId }];
    const install = (): void => {
      this.#restoring.delete(replica);
      if (replica.removed) return done(false);
      installState(context, replica, checkpoint, { voters, votersOutgoing: [], learners: [] }, () => {
        replica.frozen = false;
        done(true);
      });
    };
    const restored = replica.stateMachine.restore(checkpoint);
    this.#restoring.set(replica, restored);
    restored.then(
      () => context.enqueue(install),
      (error: unknown) => context.fail(error),
    );
  }

  #replay(replica: GroupReplica, commitIndex: LogIndex): Promise<void> {
    if (commitIndex <= replica.appliedIndex) return Promise.resolve();
    return new Promise((resolve) => {
      this.#replaying.set(replica, resolve);
      this.#context.enqueue(() => {
        replica.applyTarget = commitIndex;
        this.#options.apply.offer(replica);
      });
    });
  }

  applied(replica: GroupReplica): void {
    if (replica.core !== undefined) this.#caughtUp(replica);
    else if (replica.appliedIndex >= replica.applyTarget) {
      this.#replaying.get(replica)?.();
      this.#replaying.delete(replica);
    }
  }

  /** True while a replica has recovered, committed entries to apply, which would delay it as a leader. */
  get isReplaying(): boolean {
    return this.#catchingUp.size > 0;
  }

  #caughtUp(replica: GroupReplica): void {
    const isBehind = (target: LogIndex | undefined): boolean =>
      target !== undefined && replica.appliedIndex < target && !replica.removed;
    if (!isBehind(this.#catchingUp.get(replica))) this.#catchingUp.delete(replica);
    if (isBehind(this.#unapplied.get(replica)) || !this.#unapplied.delete(replica)) return;
    if (this.#unapplied.size === 0) this.#forgetRecovered();
  }

  /** Frees recovered entries, also on a timeout: a group without a majority never applies them. They stay on disk. */
  #forgetRecovered(): void {
    this.#unapplied.clear();
    if (this.#recoveredTimer !== undefined) this.#context.deadlines.cancel(this.#recoveredTimer);
    this.#context.storage.endReplay();
  }

  /** A retry joins the removal in progress. */
  remove(groupId: GroupId, replicaId: ReplicaId): Promise<void> {
    const running = this.#removing.get(replicaId);
    if (running !== undefined) return running;
    const removal = this.#remove(groupId, replicaId).finally(() => this.#removing.delete(replicaId));
    this.#removing.set(replicaId, removal);
    return removal;
  }

  #remove(groupId: GroupId, replicaId: ReplicaId): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#context.enqueue(() => {
        const replica = this.#context.replicasById.get(replicaId);
        if (replica === undefined) {
          (this.#options.destroyRemains?.(groupId, replicaId) ?? Promise.resolve()).then(resolve, reject);
          return;
        }
        assert(replica.groupId === groupId, 'A replica belongs to one group');
        this.#context.replicas.delete(groupId);
        this.#context.replicasById.delete(replicaId);
        replica.abandon();
        this.#options.removed(replica);
        this.#caughtUp(replica);
        this.#keepRemovalKnown();
        // The frame comes first. After a crash, the metadata retries the removal, which deletes the remaining files.
        const lsn = this.#context.storage.removeReplica(replicaId);
        this.#context.afterFlush(lsn, () => {
          this.#destroy(replica).then(resolve, (error: unknown) => {
            this.#context.fail(error);
            reject(error);
          });
        });
      });
    });
  }

  /**
   * The metadata entry that caused a removal must still be known as committed after a restart. An older image would
   * recreate the replica empty under the same id, and its vote could elect a leader that lacks entries it acknowledged.
   */
  #keepRemovalKnown(): void {
    const metadata = this.#context.replicas.get(METADATA_GROUP_ID);
    if (metadata !== undefined) this.#context.storage.noteCommitted(metadata.replicaId, metadata.appliedIndex);
  }

  async #destroy(replica: GroupReplica): Promise<void> {
    await this.#restoring.get(replica);
    await this.#options.settled(replica);
    await replica.stateMachine.destroy();
  }

  async closeReplica(replica: GroupReplica): Promise<void> {
    await this.#restoring.get(replica);
    await this.#options.settled(replica);
    await replica.stateMachine.close();
  }
}

function emptyStart(hardState: HardState, membership: Membership, quarantined: boolean): CoreStart {
  const none = logIndex(0);
  return {
    hardState,
    checkpointIndex: none,
    checkpointTerm: 0 as Term,
    lastIndex: none,
    termRuns: [],
    configurations: [{ index: none, membership }],
    commitIndex: none,
    quarantined,
  };
}
