/**
 * Installs the {@link InitialState} of restored replicas. They are quarantined until then, because empty
 * replicas could elect an empty leader.
 *
 * Each replica reads the same state itself, frozen as in a catch-up. Failures are retried. Between attempts, a leader
 * that the others elected may send a catch-up, so a late replica does not depend on the backup.
 */
import { assert } from '../../std/assert.ts';
import { DeadlineTimer } from '../../std/deadline-heap.ts';
import { CatchUpDataError } from '../catch-up-data-error.ts';
import type { InitialState, RaftGroup } from '../raft-group.ts';
import type { StateCheckpoint } from '../state-machine.ts';
import type { DriverContext } from './driver-context.ts';
import { Fifo } from './fifo.ts';
import type { GroupReplica } from './group-replica.ts';
import { installState } from './install-state.ts';

/** Several, so that a large state does not block the others. Few, because each holds pieces in memory. */
const READS_MAX = 8;
const RETRY_FIRST_MS = 1_000;
const RETRY_MAX_MS = 30_000;

/** The pieces of the state that a group begins with, as a catch-up would bring them. */
export type ReadInitialState = (group: RaftGroup, initialState: InitialState) => AsyncIterable<Uint8Array>;

class LoadFailure extends Error {
  override name = 'LoadFailure';
}

interface PendingLoad {
  readonly initialState: InitialState;
  readonly retry: DeadlineTimer;
  pauseMs: number;
  isReading: boolean;
  problem: string | undefined;
  /** Ends the wait for the next piece. */
  abort: (reason: LoadFailure) => void;
  /** Resolves when the state machine is no longer in use. */
  over: Promise<void>;
}

export class InitialStateLoader {
  readonly #context: DriverContext;
  readonly #read: ReadInitialState | undefined;
  readonly #unfrozen: (replica: GroupReplica) => void;
  readonly #pending = new Map<GroupReplica, PendingLoad>();
  readonly #queue = new Fifo<GroupReplica>();
  #reads = 0;

  constructor(context: DriverContext, read: ReadInitialState | undefined, unfrozen: (replica: GroupReplica) => void) {
    this.#context = context;
    this.#read = read;
    this.#unfrozen = unfrozen;
  }

  /** Replicas without their state, with the last error if a read failed. */
  *waiting(): Generator<{ readonly replica: GroupReplica; readonly problem: string | undefined }> {
    for (const [replica, { problem }] of this.#pending) {
      if (replica.checkpointIndex === 0) yield { replica, problem };
    }
  }

  begin(replica: GroupReplica, initialState: InitialState): void {
    this.#pending.set(replica, {
      initialState,
      retry: new DeadlineTimer(() => this.#offer(replica)),
      pauseMs: RETRY_FIRST_MS,
      isReading: false,
      problem: undefined,
      abort: () => undefined,
      over: Promise.resolve(),
    });
    this.#offer(replica);
  }

  #offer(replica: GroupReplica): void {
    this.#queue.push(replica);
    this.#startNext();
  }

  #startNext(): void {
    while (this.#reads < READS_MAX) {
      const replica = this.#queue.shift();
      if (replica === undefined) return;
      const load = this.#pending.get(replica);
      if (load === undefined) continue;
      if (replica.checkpointIndex > 0) this.#forget(replica);
      else if (replica.frozen) this.#tryLater(load);
      else this.#install(replica, load);
    }
  }

  #install(replica: GroupReplica, load: PendingLoad): void {
    assert(!load.isReading, 'A replica has one read of its initial state at a time');
    this.#reads++;
    load.isReading = true;
    replica.frozen = true;
    const { index, term } = load.initialState;
    const pieces = (): AsyncGenerator<Uint8Array> => this.#pieces(replica, load);
    const installed = replica.stateMachine.installCatchUp({ index, term, pieces });
    load.over = installed.then(
      () => undefined,
      () => undefined,
    );
    installed.then(
      (checkpoint) => this.#context.enqueue(() => this.#installed(replica, load, checkpoint)),
      (error: unknown) => this.#context.enqueue(() => this.#failed(replica, load, error)),
    );
  }

  async *#pieces(replica: GroupReplica, load: PendingLoad): AsyncGenerator<Uint8Array> {
    if (this.#read === undefined) throw new LoadFailure('This broker is not configured to read backups');
    const source = this.#read(replica, load.initialState)[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await new Promise<IteratorResult<Uint8Array>>((resolve, reject) => {
          load.abort = reject;
          if (replica.removed) reject(new LoadFailure('The replica was removed'));
          else source.next().then(resolve, reject);
        });
        if (next.done === true) return;
        yield next.value;
      }
    } catch (error) {
      throw error instanceof LoadFailure ? error : new LoadFailure(String(error), { cause: error });
    } finally {
      // Not awaited: an unresponsive object store could take minutes.
      source.return?.().catch(() => undefined);
    }
  }

  #installed(replica: GroupReplica, load: PendingLoad, checkpoint: StateCheckpoint): void {
    if (replica.removed) return this.#ended(replica, load);
    const { groupId, membership } = replica;
    const { index, term } = load.initialState;
    assert(checkpoint.index === index && checkpoint.term === term, 'All restored replicas begin at the same entry');
    installState(this.#context, replica, checkpoint, membership, () => {
      if (!replica.removed) {
        this.#context.log.debug(
          { groupId, index: checkpoint.index },
          'A replica has loaded its initial state from the backup',
        );
        this.#forget(replica);
        this.#context.step(replica, { kind: 'quarantined', nowMs: this.#context.nowMs, quarantined: false });
        this.#context.reviewFollowing(replica);
      }
      this.#ended(replica, load);
      // The preferred replica campaigns immediately, and is rejected until a majority has the state.
      if (!replica.removed && membership.voters[0]?.replicaId === replica.replicaId) replica.campaignNow();
    });
  }

  #failed(replica: GroupReplica, load: PendingLoad, error: unknown): void {
    if (!replica.removed) {
      if (!(error instanceof LoadFailure || error instanceof CatchUpDataError)) return this.#context.fail(error);
      const { groupId, replicaId } = replica;
      const { message } = error;
      if (message !== load.problem) {
        this.#context.log.error(
          { groupId, replicaId, reason: message },
          "Cannot read a replica's initial state from the backup; until then it neither votes nor leads",
        );
      }
      load.problem = message;
      this.#tryLater(load);
    }
    this.#ended(replica, load);
  }

  #tryLater(load: PendingLoad): void {
    this.#context.deadlines.schedule(load.retry, this.#context.nowMs + load.pauseMs);
    load.pauseMs = Math.min(2 * load.pauseMs, RETRY_MAX_MS);
  }

  #ended(replica: GroupReplica, load: PendingLoad): void {
    this.#reads--;
    load.isReading = false;
    replica.frozen = false;
    if (replica.removed) this.#pending.delete(replica);
    else this.#unfrozen(replica);
    this.#startNext();
  }

  #forget(replica: GroupReplica): void {
    const load = this.#pending.get(replica);
    if (load === undefined) return;
    this.#context.deadlines.cancel(load.retry);
    this.#pending.delete(replica);
    replica.initialState = undefined;
  }

  /** The replica is removed, or the broker stops. */
  removed(replica: GroupReplica): void {
    const load = this.#pending.get(replica);
    if (load === undefined) return;
    this.#context.deadlines.cancel(load.retry);
    if (load.isReading) load.abort(new LoadFailure('The replica was removed'));
    else this.#pending.delete(replica);
  }

  /** Resolves when nothing is being installed into this replica. */
  async settled(replica: GroupReplica): Promise<void> {
    await this.#pending.get(replica)?.over;
  }

  close(): void {
    for (const replica of this.#pending.keys()) this.removed(replica);
  }
}
