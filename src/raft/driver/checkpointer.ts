/**
 * Frees WAL segments by checkpointing groups: those that pin the oldest segment, those that have applied enough, and
 * all at shutdown. Concurrency is bounded. A checkpoint takes effect when its WAL frame is flushed.
 */
import { assert } from '../../std/assert.ts';
import type { StateCheckpoint } from '../state-machine.ts';
import type { DriverContext } from './driver-context.ts';
import { Fifo } from './fifo.ts';
import type { GroupReplica } from './group-replica.ts';
import { encodeCheckpointPayload } from './replica-codec.ts';

/** Looking for the groups that hold most of the WAL costs a walk over all of them. */
const RELIEVE_MS = 20;
/** Checkpoints requested per concurrency slot: enough to last until the next scan. */
const RELIEVE_ROUNDS = 4;

export class Checkpointer {
  readonly #context: DriverContext;
  readonly #queue = new Fifo<GroupReplica>();
  /** Replicas whose last checkpoint is to be replaced. */
  readonly #again = new WeakSet<GroupReplica>();
  #running = 0;
  #relievedMs = Number.NEGATIVE_INFINITY;
  /** The last scan found applied entries that a checkpoint can release from the WAL. */
  #hasFoundSome = true;
  #idleWaiters: (() => void)[] = [];

  constructor(context: DriverContext) {
    this.#context = context;
  }

  /** Does nothing if a checkpoint of the replica is already queued or running. */
  request(replica: GroupReplica): void {
    if (replica.appliedIndex > replica.checkpointIndex) this.#queueUp(replica);
  }

  /** Requests a checkpoint even at the same index, because the last one's files are corrupt or were replaced. */
  again(replica: GroupReplica): void {
    if (replica.appliedIndex === 0 || replica.frozen) return;
    this.#again.add(replica);
    this.#queueUp(replica);
  }

  #queueUp(replica: GroupReplica): void {
    if (replica.checkpointRequested || replica.checkpointing || replica.removed) return;
    replica.checkpointRequested = true;
    this.#queue.push(replica);
    this.#startNext();
  }

  /** True if checkpoints alone will free WAL space. */
  get mayRelieve(): boolean {
    return this.#hasFoundSome || this.#running + this.#queue.size > 0;
  }

  /** Checkpoints the groups that take the most WAL space, a few at a time, because each changes the ranking. */
  relieve(): void {
    const { storage, replicas, nowMs, config } = this.#context;
    if (this.#running + this.#queue.size >= config.checkpointsRunningMax || nowMs < this.#relievedMs + RELIEVE_MS)
      return;
    this.#relievedMs = nowMs;
    const holding: { readonly replica: GroupReplica; readonly bytes: number }[] = [];
    for (const replica of replicas.values()) {
      if (replica.appliedIndex <= replica.checkpointIndex || replica.checkpointing || replica.frozen) continue;
      holding.push({ replica, bytes: storage.pinnedBytes(replica.replicaId) });
    }
    this.#hasFoundSome = holding.length > 0;
    holding.sort((some, other) => other.bytes - some.bytes);
    for (const { replica } of holding.slice(0, config.checkpointsRunningMax * RELIEVE_ROUNDS)) this.request(replica);
  }

  considerSize(replica: GroupReplica): void {
    if (replica.checkpointRequested || replica.checkpointing) return;
    if (replica.stateMachine.bytesSinceCheckpoint() >= this.#context.config.checkpointBytes) this.request(replica);
  }

  /** Resolves when no checkpoint of this replica runs; none starts while it is frozen. */
  async settled(replica: GroupReplica): Promise<void> {
    while (replica.checkpointing) await new Promise<void>((resolve) => this.#idleWaiters.push(resolve));
  }

  async idle(): Promise<void> {
    while (this.#running > 0 || this.#queue.size > 0) {
      await new Promise<void>((resolve) => this.#idleWaiters.push(resolve));
    }
  }

  /** For a frozen replica, whose state machine has made the checkpoint itself. Resolves when it is durable. */
  store(replica: GroupReplica, checkpoint: StateCheckpoint): Promise<void> {
    assert(replica.frozen && checkpoint.index >= replica.checkpointIndex, 'A checkpoint must not go back');
    return new Promise((resolve) =>
      this.#context.enqueue(() => (replica.removed ? resolve() : this.#write(replica, checkpoint, resolve))),
    );
  }

  #startNext(): void {
    while (this.#running < this.#context.config.checkpointsRunningMax) {
      const replica = this.#queue.shift();
      if (replica === undefined) return;
      replica.checkpointRequested = false;
      if (replica.removed || replica.frozen || replica.core === undefined) continue;
      this.#start(replica);
    }
  }

  #start(replica: GroupReplica): void {
    assert(!replica.checkpointing, 'A replica makes one checkpoint at a time');
    replica.checkpointing = true;
    this.#running++;
    const isAgain = this.#again.delete(replica);
    replica.stateMachine.checkpoint().then(
      (checkpoint) => this.#context.enqueue(() => this.#made(replica, checkpoint, isAgain)),
      (error: unknown) => {
        if (!replica.removed) return this.#context.fail(error);
        this.#context.enqueue(() => this.#settled(replica));
      },
    );
  }

  #made(replica: GroupReplica, checkpoint: StateCheckpoint, isAgain: boolean): void {
    const isNewer = checkpoint.index > replica.checkpointIndex;
    const isReplacing = isAgain && checkpoint.index === replica.checkpointIndex;
    const isUsed = !replica.removed && (isNewer || isReplacing);
    if (isUsed) this.#write(replica, checkpoint);
    this.#settled(replica);
    // An entry that was applied meanwhile may have dropped files, and may be the last one for long.
    if (isUsed) this.considerSize(replica);
  }

  #settled(replica: GroupReplica): void {
    this.#running--;
    replica.checkpointing = false;
    // Files changed after this checkpoint began.
    if (this.#again.has(replica)) this.#queueUp(replica);
    this.#startNext();
    const waiters = this.#idleWaiters;
    this.#idleWaiters = [];
    for (const resolve of waiters) resolve();
  }

  #write(replica: GroupReplica, checkpoint: StateCheckpoint, done?: () => void): void {
    const { storage, metrics } = this.#context;
    const { index, term } = checkpoint;
    assert(index <= replica.appliedIndex, 'A checkpoint must contain only applied entries');
    assert(storage.termAt(replica.replicaId, index) === term, 'A checkpoint names the term of its last entry');
    const membership = replica.membershipHistory.at(index);
    const payload = encodeCheckpointPayload({ membership, state: checkpoint.payload });
    const lsn = storage.setCheckpoint(replica.replicaId, { index, term, payload });
    this.#context.afterFlush(lsn, () => {
      if (!replica.removed) replica.stateMachine.checkpointDurable?.(index);
      done?.();
    });
    replica.checkpointIndex = index;
    replica.membershipHistory.checkpointed(index);
    metrics.checkpoints++;
    const firstIndex = storage.firstIndex(replica.replicaId);
    this.#context.step(replica, { kind: 'compacted', firstIndex });
  }
}
