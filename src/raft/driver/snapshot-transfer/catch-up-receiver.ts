/**
 * The follower's side of catch-ups (snapshot transfers). The replica is frozen meanwhile: it does not apply, checkpoint
 * or accept entries, but still handles terms and votes. The state machine makes the pieces durable, then one WAL frame
 * activates them and discards the log. Until that frame is flushed, a restart finds the old state.
 *
 * Safety: if the log contains the snapshot's last entry, nothing is installed and the leader continues from the log.
 * Installing it could discard later entries that this replica acknowledged.
 */
import { assert } from '../../../std/assert.ts';
import type { LogIndex, Term } from '../../../std/brands.ts';
import { CatchUpDataError } from '../../catch-up-data-error.ts';
import type { Membership } from '../../core/types.ts';
import type { CatchUpStream, StateCheckpoint } from '../../state-machine.ts';
import type { Checkpointer } from '../checkpointer.ts';
import type { DriverContext } from '../driver-context.ts';
import { Fifo } from '../fifo.ts';
import type { GroupReplica } from '../group-replica.ts';
import { installState } from '../install-state.ts';
import type { Peer } from '../links/peer.ts';
import type { CatchUpItem } from '../links/peer-codec.ts';
import { decodeMembership } from '../membership-codec.ts';
import { CatchUpReplies } from './catch-up-replies.ts';
import { type Urgency, urgencyOf } from './catch-up-urgency.ts';
import { StallTimer } from './stall-timer.ts';

const APPLY_REFUSALS_MAX = 5;

export class CatchUpReceiver {
  readonly #applyRefusals = new WeakMap<GroupReplica, number>();
  readonly #context: DriverContext;
  readonly #checkpointer: Checkpointer;
  readonly #unfrozen: (replica: GroupReplica) => void;
  readonly #receiving = new Map<GroupReplica, Receiving>();
  readonly #replies: CatchUpReplies;

  constructor(context: DriverContext, checkpointer: Checkpointer, unfrozen: (replica: GroupReplica) => void) {
    this.#context = context;
    this.#checkpointer = checkpointer;
    this.#unfrozen = unfrozen;
    this.#replies = new CatchUpReplies(context);
  }

  received(peer: Peer, item: CatchUpItem): void {
    if (item.kind === 'catchUpStart') return this.#start(peer, item);
    if (item.kind === 'catchUpPiece') peer.pieceMovedMs = this.#context.nowMs;
    for (const receiving of this.#receiving.values()) if (receiving.is(peer, item.id)) return receiving.received(item);
  }

  #start(peer: Peer, item: Extract<CatchUpItem, { kind: 'catchUpStart' }>): void {
    const own = this.#context.replicas.get(item.groupId);
    // A transfer to a lost replica of this broker must not disturb the one to its successor.
    const replica = own?.replicaId === item.to ? own : undefined;
    // A leader runs one catch-up per follower, so it has aborted the previous one. That message may have been lost.
    const before = replica === undefined ? undefined : this.#receiving.get(replica);
    if (before?.isFrom(peer) === true) before.fail('The leader started another transfer');
    if (replica !== undefined) this.#followAgain(peer, replica, item);
    const inSyncCount = peer.leaderships.get(item.groupId)?.inSync.length ?? Number.POSITIVE_INFINITY;
    const urgency = replica === undefined ? 'ordinary' : urgencyOf(replica, replica.replicaId, inSyncCount);
    const problem = this.#problem(peer, replica, item, urgency);
    if (problem !== undefined || replica === undefined) {
      const reason = problem ?? 'Unknown replica';
      this.#replies.send(peer, { kind: 'catchUpAbort', id: item.id, byReceiver: true, reason });
      return;
    }
    replica.frozen = true;
    const keepOld = (checkpoint: StateCheckpoint): Promise<void> => this.#checkpointer.store(replica, checkpoint);
    const receiving = new Receiving(this.#context, this.#replies, peer, { ...item, urgency, keepOld }, replica, () => {
      this.#receiving.delete(replica);
      replica.frozen = false;
      if (!replica.removed) this.#unfrozen(replica);
    });
    this.#receiving.set(replica, receiving);
    // The position must stay fixed. Freezing drops pending reads for apply, but a running checkpoint must finish.
    this.#checkpointer.settled(replica).then(
      () => this.#context.enqueue(() => receiving.begin()),
      (error: unknown) => this.#context.fail(error),
    );
  }

  /**
   * A failed campaign makes a replica forget its leader. Entries would remind it, but a replica that needs a catch-up
   * gets none. So the peer's announcement is applied again if it is still valid.
   */
  #followAgain(peer: Peer, replica: GroupReplica, item: Extract<CatchUpItem, { kind: 'catchUpStart' }>): void {
    const { core, replicaId } = replica;
    const announced = peer.leaderships.get(item.groupId);
    if (core === undefined || core.leaderId !== 0 || announced?.receiver !== replicaId) return;
    if (announced.leader !== item.from || announced.term !== item.term || item.term < core.term || !peer.live) return;
    const { nowMs } = this.#context;
    this.#context.step(replica, { kind: 'leaderAnnounced', nowMs, leader: item.from, term: item.term });
  }

  /**
   * Entries that are applied after an interruption would move the position from which the transfer began. A slow WAL
   * does not hold up the transfer for long.
   */
  #waitsForApply(replica: GroupReplica): boolean {
    const refusals = replica.appliedIndex < replica.applyTarget ? (this.#applyRefusals.get(replica) ?? 0) + 1 : 0;
    this.#applyRefusals.set(replica, refusals);
    return refusals > 0 && refusals <= APPLY_REFUSALS_MAX;
  }

  #problem(
    peer: Peer,
    replica: GroupReplica | undefined,
    item: Extract<CatchUpItem, { kind: 'catchUpStart' }>,
    urgency: Urgency,
  ): string | undefined {
    const core = replica?.core;
    if (replica === undefined || core === undefined) return 'Unknown replica';
    if (core.term !== item.term || core.leaderId !== item.from) return 'The replica follows another leader';
    if (replica.frozen) return 'Another snapshot transfer is running';
    if (this.#waitsForApply(replica)) return 'The replica is still applying its own log';
    if (!this.#hasSlot(peer, urgency)) return 'Too many snapshot transfers are running';
    return undefined;
  }

  /** Every peer gets one. A busy peer refills its slots at once, so one that asks again after a pause would never find any. */
  #hasSlot(peer: Peer, urgency: Urgency): boolean {
    const alike = [...this.#receiving.values()].filter((other) => other.urgency === urgency);
    return alike.length < this.#context.config.catchUpsReceivingMax || !alike.some((other) => other.isFrom(peer));
  }

  /** Entries from the leader of another term mean that the catch-up is over, even if its abort message was lost. */
  refusedEntries(replica: GroupReplica): void {
    const receiving = this.#receiving.get(replica);
    if (receiving !== undefined && receiving.leaderTerm !== replica.core?.term)
      receiving.fail('The sender is no longer the leader');
  }

  writable(peer: Peer): void {
    this.#replies.flush(peer);
  }

  linkDown(peer: Peer): void {
    for (const receiving of [...this.#receiving.values()])
      if (receiving.isFrom(peer)) receiving.fail('The link went down');
    this.#replies.drop(peer);
  }

  removed(replica: GroupReplica): void {
    this.#receiving.get(replica)?.fail('The replica was removed');
  }

  /** Resolves when nothing is being installed into this replica. */
  async settled(replica: GroupReplica): Promise<void> {
    await this.#receiving.get(replica)?.over;
  }

  close(): void {
    for (const receiving of [...this.#receiving.values()]) receiving.fail('The broker is stopping');
  }
}

class CatchUpFailure extends Error {
  override name = 'CatchUpFailure';
}

interface Start extends Required<Pick<CatchUpStream, 'keepOld'>> {
  readonly id: number;
  readonly term: Term;
  readonly urgency: Urgency;
}

/** begun (position sent) → installing (the state machine reads pieces) → flushing → over. */
class Receiving {
  readonly #context: DriverContext;
  readonly #replies: CatchUpReplies;
  readonly #peer: Peer;
  /** Transfer ids start again when the leader restarts, so a reply must not reach a later link. */
  readonly #link: Peer['link'];
  readonly #id: number;
  readonly leaderTerm: Term;
  readonly urgency: Urgency;
  readonly #keepOld: Start['keepOld'];
  readonly #replica: GroupReplica;
  readonly #stall: StallTimer;
  readonly #finished: () => void;
  /** Resolves when the state machine is no longer in use. */
  readonly over: Promise<void>;
  #resolveOver: () => void = () => undefined;
  #stage: 'begun' | 'installing' | 'flushing' | 'over' = 'begun';
  #index = 0 as LogIndex;
  #term = 0 as Term;
  #membership: Membership | undefined;
  readonly #pieces = new Fifo<Uint8Array>();
  #ended = false;
  #failure: CatchUpFailure | undefined;
  #wake: (() => void) | undefined;

  constructor(
    context: DriverContext,
    replies: CatchUpReplies,
    peer: Peer,
    { id, term, urgency, keepOld }: Start,
    replica: GroupReplica,
    finished: () => void,
  ) {
    this.#context = context;
    this.#replies = replies;
    this.#peer = peer;
    this.#link = peer.link;
    this.#id = id;
    this.leaderTerm = term;
    this.urgency = urgency;
    this.#keepOld = keepOld;
    this.#replica = replica;
    this.#finished = finished;
    this.#stall = new StallTimer(context, peer, () => this.fail('The transfer made no progress'));
    this.over = new Promise((resolve) => {
      this.#resolveOver = resolve;
    });
    this.#stall.progressed();
  }

  is(peer: Peer, id: number): boolean {
    return this.#peer === peer && this.#id === id;
  }

  isFrom(peer: Peer): boolean {
    return this.#peer === peer;
  }

  begin(): void {
    if (this.#failure !== undefined || this.#replica.removed) return this.#end();
    this.#send({ kind: 'catchUpPosition', id: this.#id, position: this.#replica.stateMachine.catchUpPosition() });
  }

  received(item: CatchUpItem): void {
    if (this.#failure !== undefined) return;
    this.#stall.progressed();
    switch (item.kind) {
      case 'catchUpOpen':
        if (this.#stage === 'begun') this.#open(item);
        return;
      case 'catchUpPiece':
        if (this.#stage !== 'installing') return;
        this.#pieces.push(item.piece);
        this.#wakeReader();
        return;
      case 'catchUpEnd':
        this.#ended = true;
        this.#wakeReader();
        return;
      case 'catchUpAbort':
        this.fail(item.reason);
        return;
      default:
        return;
    }
  }

  #open(item: Extract<CatchUpItem, { kind: 'catchUpOpen' }>): void {
    const { replicaId, commitIndex } = this.#replica;
    this.#index = item.index;
    this.#term = item.term;
    this.#membership = decodeMembership(item.membership);
    if (item.index <= commitIndex || this.#context.storage.termAt(replicaId, item.index) === item.term) {
      // The leader continues from that index, with the usual log matching.
      this.#send({ kind: 'catchUpInstalled', id: this.#id });
      this.#end();
      return;
    }
    this.#stage = 'installing';
    const stream: CatchUpStream = {
      index: item.index,
      term: item.term,
      pieces: () => this.#read(),
      keepOld: this.#keepOld,
    };
    this.#replica.stateMachine.installCatchUp(stream).then(
      (checkpoint) => this.#context.enqueue(() => this.#installed(checkpoint)),
      (error: unknown) =>
        this.#context.enqueue(() => {
          // A failed stream and invalid data are recoverable. Any other error means a broken state machine.
          if (error instanceof CatchUpFailure) this.#end();
          else if (error instanceof CatchUpDataError) this.#refuse(error.message);
          else this.#context.fail(error);
        }),
    );
  }

  /** The content is invalid. The leader retries after a pause. */
  #refuse(reason: string): void {
    const { groupId } = this.#replica;
    this.#context.log.error({ groupId, peer: this.#peer.brokerId, reason }, 'Rejected a snapshot transfer');
    this.fail(reason);
    this.#end();
  }

  async *#read(): AsyncGenerator<Uint8Array> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure;
      const piece = this.#pieces.shift();
      if (piece !== undefined) {
        this.#context.enqueue(() => this.#send({ kind: 'catchUpCredit', id: this.#id, bytes: piece.length }));
        yield piece;
      } else if (this.#ended) {
        return;
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }

  #wakeReader(): void {
    this.#wake?.();
    this.#wake = undefined;
  }

  #installed(checkpoint: StateCheckpoint): void {
    const replica = this.#replica;
    // The state is durable and committed, so it is valid even if the leader has failed meanwhile.
    if (replica.removed) return this.#end();
    const { index, term } = checkpoint;
    const membership = this.#membership;
    assert(
      membership !== undefined && index === this.#index && term === this.#term,
      'The installed checkpoint must be the one that was sent',
    );
    this.#stage = 'flushing';
    installState(this.#context, replica, checkpoint, membership, () => {
      if (!replica.removed) {
        this.#context.metrics.catchUpsInstalled++;
        this.#send({ kind: 'catchUpInstalled', id: this.#id });
      }
      this.#end();
    });
  }

  #send(item: CatchUpItem): void {
    if (this.#peer.link === this.#link) this.#replies.send(this.#peer, item);
  }

  /** Aborts the catch-up. The replica stays frozen until the state machine has stopped reading. */
  fail(reason: string): void {
    if (this.#failure !== undefined || this.#stage === 'flushing' || this.#stage === 'over') return;
    this.#failure = new CatchUpFailure(reason);
    this.#send({ kind: 'catchUpAbort', id: this.#id, byReceiver: true, reason });
    if (this.#stage === 'begun') this.#end();
    else this.#wakeReader();
  }

  #end(): void {
    if (this.#stage === 'over') return;
    this.#stage = 'over';
    this.#stall.cancel();
    this.#finished();
    this.#resolveOver();
  }
}
