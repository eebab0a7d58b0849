/**
 * The leader's side of catch-ups (snapshot transfers). A follower whose next entry has left the WAL gets the state that
 * it lacks over the bulk channel, and then continues from the log. A hold pins the later entries meanwhile. If the WAL
 * runs short of space, the hold is released and the follower gets a second, shorter catch-up.
 *
 * Another catch-up also follows if many entries were committed meanwhile: state is throttled and sent in large pieces,
 * whereas entries would be read, flushed and applied one by one in a burst.
 *
 * A failure ends only this catch-up, and the core requests another after a pause. Nothing here is durable:
 * the follower's position says what it has kept.
 */

import { type LogIndex, logIndex, type ReplicaId, type Term } from '../../../std/brands.ts';
import { StateDamageError } from '../../state-damage-error.ts';
import type { CatchUpSource } from '../../state-machine.ts';
import { CHANNEL } from '../../transport.ts';
import type { DriverContext } from '../driver-context.ts';
import { Fifo } from '../fifo.ts';
import type { GroupReplica } from '../group-replica.ts';
import type { Peer } from '../links/peer.ts';
import { type CatchUpItem, encodePeerItem } from '../links/peer-codec.ts';
import { isCountedOn } from '../liveness/in-sync.ts';
import { encodeMembership } from '../membership-codec.ts';
import { type Urgency, urgencyOf } from './catch-up-urgency.ts';
import { isSpare } from './is-spare.ts';
import { StallTimer } from './stall-timer.ts';

interface Hold {
  readonly replica: GroupReplica;
  readonly follower: ReplicaId;
  readonly sinceMs: number;
  /** Set once the catch-up is installed. The hold ends when the follower reaches `index`, or at `ms`. */
  until: { readonly index: LogIndex; readonly ms: number } | undefined;
}

interface Wanted {
  readonly replica: GroupReplica;
  readonly follower: ReplicaId;
  readonly term: Term;
  /** Entries committed during the previous catch-up. */
  readonly behindEntries: number;
}

interface TransferQueue {
  readonly waiting: Fifo<Wanted>;
  running: number;
}

export class CatchUpSender {
  readonly #context: DriverContext;
  readonly #queues: Record<Urgency, TransferQueue> = {
    metadata: newQueue(),
    blocking: newQueue(),
    ordinary: newQueue(),
    spare: newQueue(),
  };
  readonly #running = new Map<number, Sending>();
  readonly #holds = new Map<string, Hold>();
  #nextId = 1;

  constructor(context: DriverContext) {
    this.#context = context;
  }

  /** The core gets a `snapshotSent` event on success and on failure, unless its leadership has ended. */
  start(replica: GroupReplica, follower: ReplicaId): void {
    const queue = this.#queueFor({ replica, follower });
    queue.waiting.push({ replica, follower, term: replica.currentTerm, behindEntries: Number.POSITIVE_INFINITY });
    this.#startNext(queue);
    if (queue.waiting.size > 0) this.#context.budgets.filled('copySlots');
  }

  /** A replica that is being added is urgent too if it replaces a lost one. */
  #queueFor({ replica, follower }: Pick<Wanted, 'replica' | 'follower'>): TransferQueue {
    const urgency = urgencyOf(replica, follower, replica.inSyncBrokers.length);
    return this.#queues[urgency === 'spare' && !canWait(replica, follower) ? 'ordinary' : urgency];
  }

  /** A group can begin to reject writes while its transfer waits. */
  #requeue(): void {
    const queues = Object.values(this.#queues);
    const waiting = queues.flatMap(({ waiting }) => Array.from({ length: waiting.size }, () => waiting.shift()!));
    for (const wanted of waiting) if (!wanted.replica.removed) this.#queueFor(wanted).waiting.push(wanted);
    for (const queue of queues) this.#startNext(queue);
  }

  #startNext(queue: TransferQueue): void {
    while (queue.running < this.#context.config.catchUpsSendingMax) {
      const next = queue.waiting.shift();
      if (next === undefined) return;
      this.#begin(queue, next);
    }
  }

  #begin(queue: TransferQueue, wanted: Wanted): void {
    const { replica, follower, term } = wanted;
    const brokerId = replica.brokerOf(follower);
    const peer = brokerId === undefined ? undefined : this.#context.peers.get(brokerId);
    if (replica.removed || replica.role !== 'leader' || replica.currentTerm !== term) return;
    if (
      peer?.link === undefined ||
      peer.link.storeId !== replica.memberOf(follower)?.storeId ||
      !isCountedOn(this.#context, replica, peer) ||
      replica.withholding.isFrom(peer.brokerId)
    ) {
      this.#report(replica, term, follower, undefined);
      return;
    }
    const id = this.#nextId++;
    const sending = new Sending(this.#context, id, replica, follower, peer, (index, reason) => {
      this.#running.delete(id);
      queue.running--;
      this.#ended(sending, index, reason);
      const behindEntries = index === undefined ? 0 : replica.commitIndex - index;
      // Repeat only while the lag halves: the throttle may be below the produce rate.
      const isAgain =
        behindEntries > this.#context.config.catchUpAgainEntries && behindEntries <= wanted.behindEntries / 2;
      if (isAgain) this.#begin(queue, { ...wanted, behindEntries });
      else this.#report(replica, term, follower, index);
      this.#startNext(queue);
    });
    this.#running.set(id, sending);
    queue.running++;
    sending.begin((fromIndex) => this.#hold(replica, follower, fromIndex));
  }

  #ended({ replica, follower, isDeclined }: Sending, index: LogIndex | undefined, reason: string): void {
    const { metrics, log, nowMs, config } = this.#context;
    if (index === undefined) {
      metrics.catchUpsFailed++;
      const fields = { event: 'catch-up-failed', groupId: replica.groupId, follower, reason };
      if (isDeclined) log.info(fields, 'A snapshot transfer was postponed');
      else log.warn(fields, 'A snapshot transfer was abandoned');
      const broker = replica.brokerOf(follower);
      if (broker !== undefined) replica.withholding.catchUpFailed(broker);
      this.#release(replica, follower);
      return;
    }
    metrics.catchUpsSent++;
    const hold = this.#holds.get(holdKey(replica, follower));
    if (hold !== undefined) hold.until = { index: replica.lastIndex, ms: nowMs + config.catchUpHoldMs };
  }

  #report(replica: GroupReplica, term: Term, follower: ReplicaId, index: LogIndex | undefined): void {
    this.#context.enqueue(() => {
      if (replica.removed || replica.role !== 'leader' || replica.currentTerm !== term) return;
      this.#context.step(replica, { kind: 'snapshotSent', nowMs: this.#context.nowMs, replica: follower, index });
    });
  }

  /** Undefined unless a catch-up of this follower is running. */
  progress(replica: GroupReplica, follower: ReplicaId): Pick<Sending, 'sentBytes' | 'leftBytes'> | undefined {
    return [...this.#running.values()].find((each) => each.replica === replica && each.follower === follower);
  }

  received(peer: Peer, item: CatchUpItem): void {
    if (item.kind === 'catchUpCredit') peer.pieceMovedMs = this.#context.nowMs;
    const sending = this.#running.get(item.id);
    if (sending?.isTo(peer)) sending.received(item);
  }

  /** The transfer that has waited longest goes first. */
  writable(peer: Peer): void {
    const transfers = [...this.#running.values()].filter((sending) => sending.isTo(peer));
    for (const sending of transfers.sort((some, other) => some.pieceSentMs - other.pieceSentMs)) sending.writable();
  }

  linkDown(peer: Peer): void {
    for (const sending of [...this.#running.values()])
      if (sending.isTo(peer)) sending.abort('The link went down', false);
  }

  /** Also called when the replica is removed. */
  leadershipLost(replica: GroupReplica): void {
    for (const sending of [...this.#running.values()]) {
      if (sending.replica === replica) sending.abort('The leadership ended', true);
    }
    this.releaseHoldsOf(replica);
  }

  releaseHoldsOf(replica: GroupReplica): void {
    for (const hold of [...this.#holds.values()]) if (hold.replica === replica) this.#release(replica, hold.follower);
  }

  #hold(replica: GroupReplica, follower: ReplicaId, fromIndex: LogIndex): void {
    this.#release(replica, follower);
    this.#context.storage.hold(replica.replicaId, holderName(follower), fromIndex);
    this.#holds.set(holdKey(replica, follower), { replica, follower, sinceMs: this.#context.nowMs, until: undefined });
  }

  #release(replica: GroupReplica, follower: ReplicaId): void {
    if (!this.#holds.delete(holdKey(replica, follower))) return;
    if (!replica.removed) this.#context.storage.release(replica.replicaId, holderName(follower));
  }

  /** Also releases holds that served their purpose, or lasted too long. */
  review(): void {
    this.#requeue();
    for (const { replica, follower, until } of [...this.#holds.values()]) {
      if (until === undefined) continue;
      const reached = replica.progressOf(follower)?.matchIndex ?? until.index;
      if (reached >= until.index || this.#context.nowMs >= until.ms) this.#release(replica, follower);
    }
  }

  /** Frees WAL space by releasing the holds that are at least `ageMs` old. */
  releaseHolds(ageMs: number): void {
    for (const { replica, follower, sinceMs } of [...this.#holds.values()]) {
      if (this.#context.nowMs - sinceMs >= ageMs) this.#release(replica, follower);
    }
  }

  close(): void {
    for (const sending of [...this.#running.values()]) sending.abort('The broker is stopping', false);
  }
}

function newQueue(): TransferQueue {
  return { waiting: new Fifo(), running: 0 };
}

/** True if the group is fully replicated without this follower. */
function canWait(replica: GroupReplica, follower: ReplicaId): boolean {
  return isSpare(replica, follower) && replica.inSyncBrokers.length === replica.membership.voters.length;
}

function holderName(follower: ReplicaId): string {
  return `catch-up ${follower}`;
}

function holdKey(replica: GroupReplica, follower: ReplicaId): string {
  return `${replica.replicaId} ${follower}`;
}

/** One catch-up: position asked → source opened → pieces within the follower's credit → end → installed. */
class Sending {
  pieceSentMs = 0;
  /** The follower could not begin yet, which is usual after it restarts. */
  isDeclined = false;
  readonly #context: DriverContext;
  readonly #id: number;
  readonly #replica: GroupReplica;
  readonly #follower: ReplicaId;
  readonly #peer: Peer;
  readonly #term: Term;
  readonly #ended: (index: LogIndex | undefined, reason: string) => void;
  readonly #stall: StallTimer;
  #opened: (fromIndex: LogIndex) => void = () => undefined;
  #source: CatchUpSource | undefined;
  #credit: number;
  #sentBytes = 0;
  #piece: Uint8Array | undefined;
  #reading = false;
  #openSent = false;
  /** The source has no more pieces. */
  #finished = false;
  #endSent = false;
  #over = false;

  constructor(
    context: DriverContext,
    id: number,
    replica: GroupReplica,
    follower: ReplicaId,
    peer: Peer,
    ended: (index: LogIndex | undefined, reason: string) => void,
  ) {
    this.#context = context;
    this.#id = id;
    this.#replica = replica;
    this.#follower = follower;
    this.#peer = peer;
    this.#term = replica.currentTerm;
    this.#ended = ended;
    this.#credit = context.config.catchUpWindowBytes;
    this.#stall = new StallTimer(context, peer, () => this.abort('The transfer made no progress', true));
  }

  get replica(): GroupReplica {
    return this.#replica;
  }

  get follower(): ReplicaId {
    return this.#follower;
  }

  get sentBytes(): number {
    return this.#sentBytes;
  }

  get leftBytes(): number | undefined {
    return this.#source?.leftBytes;
  }

  isTo(peer: Peer): boolean {
    return this.#peer === peer;
  }

  begin(opened: (fromIndex: LogIndex) => void): void {
    this.#opened = opened;
    const { groupId, replicaId } = this.#replica;
    this.#progressed();
    const start = { groupId, from: replicaId, to: this.#follower, term: this.#term };
    if (!this.#send({ kind: 'catchUpStart', id: this.#id, ...start })) this.abort('The channel is full', false);
  }

  received(item: CatchUpItem): void {
    if (this.#over) return;
    this.#progressed();
    switch (item.kind) {
      case 'catchUpPosition':
        if (this.#source === undefined && !this.#reading) this.#open(item.position);
        return;
      case 'catchUpCredit':
        this.#credit += item.bytes;
        return this.#pump();
      case 'catchUpInstalled':
        if (this.#source !== undefined) this.#end(this.#source.index, 'Installed');
        return;
      case 'catchUpAbort':
        this.isDeclined = this.#source === undefined && !this.#reading;
        return this.#end(undefined, item.reason);
      default:
        return;
    }
  }

  #open(position: Uint8Array): void {
    this.#reading = true;
    this.#replica.stateMachine.openCatchUp(position).then(
      (source) =>
        this.#context.enqueue(() => {
          this.#reading = false;
          if (this.#over) return this.#close(source);
          if (source === undefined) return this.abort('The follower or its partial copy is ahead of this leader', true);
          this.#source = source;
          this.#opened(logIndex(source.index + 1));
          this.#pump();
        }),
      (error: unknown) => this.#failed(error),
    );
  }

  /** Sends as much as the credit and the channel allow, and reads the next piece. */
  #pump(): void {
    if (this.#over || this.#source === undefined) return;
    if (!this.#openSent && !this.#sendOpen(this.#source)) return;
    if (this.#finished && !this.#endSent) this.#endSent = this.#send({ kind: 'catchUpEnd', id: this.#id });
    while (!this.#finished) {
      if (this.#piece !== undefined) {
        // A piece larger than the whole window is sent when nothing else is in flight.
        const { length } = this.#piece;
        if (this.#credit < Math.min(length, this.#context.config.catchUpWindowBytes)) {
          return this.#context.budgets.filled('copyWindow');
        }
        const window = this.#peer.bulkWindow;
        if (window.roomBytes === 0) return;
        if (!window.send(encodePeerItem({ kind: 'catchUpPiece', id: this.#id, piece: this.#piece }))) return;
        this.pieceSentMs = this.#context.nowMs;
        this.#credit -= length;
        this.#sentBytes += length;
        this.#context.metrics.catchUpBytesSent += length;
        this.#piece = undefined;
        this.#progressed();
      }
      if (this.#reading) return;
      this.#reading = true;
      this.#source.next(canWait(this.#replica, this.#follower)).then(
        (piece) => this.#context.enqueue(() => this.#read(piece)),
        (error: unknown) => this.#failed(error),
      );
    }
  }

  #sendOpen({ index, term }: CatchUpSource): boolean {
    const membership = encodeMembership(this.#replica.membershipHistory.at(index));
    this.#openSent = this.#send({ kind: 'catchUpOpen', id: this.#id, index, term, membership });
    return this.#openSent;
  }

  /** A removed replica's files may vanish during a read. Corrupt ones are repaired before the next attempt. */
  #failed(error: unknown): void {
    if (this.#replica.removed) return;
    if (!(error instanceof StateDamageError)) return this.#context.fail(error);
    this.#context.enqueue(() => {
      this.#reading = false;
      if (this.#over) return this.#close(this.#source);
      this.abort('The data that the follower needs is corrupt on the leader', true);
    });
  }

  #read(piece: Uint8Array | undefined): void {
    this.#reading = false;
    if (this.#over) return this.#close(this.#source);
    if (piece === undefined) this.#finished = true;
    else this.#piece = piece;
    this.#pump();
  }

  writable(): void {
    this.#pump();
  }

  #send(item: CatchUpItem): boolean {
    return this.#context.sendItem(this.#peer, CHANNEL.bulk, item);
  }

  #progressed(): void {
    if (this.#over) return;
    this.#stall.progressed();
  }

  abort(reason: string, tell: boolean): void {
    if (this.#over) return;
    if (tell) this.#send({ kind: 'catchUpAbort', id: this.#id, byReceiver: false, reason });
    this.#end(undefined, reason);
  }

  #end(index: LogIndex | undefined, reason: string): void {
    if (this.#over) return;
    this.#over = true;
    this.#stall.cancel();
    if (!this.#reading) this.#close(this.#source);
    this.#ended(index, reason);
  }

  #close(source: CatchUpSource | undefined): void {
    source?.close().catch((error: unknown) => this.#context.fail(error));
  }
}
