/**
 * Sends entries at the end of each pass, batched per peer across groups. Groups take turns, so none waits for another's
 * backlog. Payloads are views of the WAL cache's or the proposer's memory.
 *
 * A new commit index (the "news") travels with the next entries, which under load saves a message and a follower pass
 * per entry. If no entries follow, it is sent after a short delay, for all groups at once, and if possible in a message
 * that leaves anyway. Acknowledgements join these messages too.
 *
 * Partitions use the append channel, and the metadata log uses the control channel (control-sender.ts). Bytes in flight
 * are limited per (group, follower) and per peer (send-window.ts). The excess waits as ranges, without its data. On a
 * congested link the groups get equal bytes instead of equal turns, so a small write passes a backfill.
 */

import { type LogIndex, logIndex, type Term } from '../../../std/brands.ts';
import { DeadlineTimer } from '../../../std/deadline-heap.ts';
import type { Entry } from '../../../wal/replica-storage.ts';
import type { AppendRange } from '../../core/types.ts';
import { CHANNEL } from '../../transport.ts';
import type { DriverContext } from '../driver-context.ts';
import { isEntryIntact } from '../entry-checksum.ts';
import type { AppendQueue, AppendStream, AppendTarget } from './append-stream.ts';
import type { ControlSender } from './control-sender.ts';
import { cutMessage, sizeOf } from './message-parts.ts';
import type { Peer } from './peer.ts';
import { startPeerMessage, writeRaftMessage } from './peer-codec.ts';
import type { WireWriter } from './wire.ts';

/** Payload bytes that one group adds to a message before the next group's turn. */
const TURN_BYTES = 256 * 1024;
/** Concurrent disk reads per peer. Together with TURN_BYTES, this bounds their memory. */
const READS_MAX = 16;
/** What has been read goes ahead of everything else, so a congested link reads little at a time. */
const CONGESTED_READS_MAX = 2;
/** Acknowledgements avoid the append channel if they would wait this long in it. */
const ACKNOWLEDGEMENT_WAIT_MS_MAX = 50;

/** The streams to one peer whose last offer had only a new commit index. */
interface News {
  readonly streams: Set<AppendStream>;
  readonly timer: DeadlineTimer;
  sinceMs: number;
}

export class AppendSender {
  readonly #context: DriverContext;
  readonly #control: ControlSender;
  readonly #news = new WeakMap<AppendTarget, News>();

  constructor(context: DriverContext, control: ControlSender) {
    this.#context = context;
    this.#control = control;
  }

  offer(stream: AppendStream, range: AppendRange): void {
    if (stream.peer.link === undefined) return;
    stream.offer(range);
    if (stream.hasOnlyNews && mayWait(stream)) this.#keepNews(stream);
    else stream.wake();
  }

  #keepNews(stream: AppendStream): void {
    const { deadlines, nowMs, config } = this.#context;
    const news = this.#newsFor(stream.peer);
    if (news.streams.size === 0) {
      news.sinceMs = nowMs;
      deadlines.schedule(news.timer, nowMs + config.newsDelayMs);
    }
    news.streams.add(stream);
  }

  #newsFor(peer: AppendTarget): News {
    const known = this.#news.get(peer);
    if (known !== undefined) return known;
    const news: News = { streams: new Set(), timer: new DeadlineTimer(() => this.#tellNews(news)), sinceMs: 0 };
    this.#news.set(peer, news);
    return news;
  }

  #tellNews({ streams, timer }: News): void {
    for (const stream of streams) if (stream.range !== undefined) stream.wake();
    streams.clear();
    this.#context.deadlines.cancel(timer);
  }

  flush(peer: Peer): void {
    this.#flushMetadata(peer);
    this.#flushPartitions(peer);
  }

  #flushMetadata(peer: Peer): void {
    const queue = peer.metadataQueue;
    while (queue.streams.size + queue.backlog.length > 0 && this.#control.hasRoomForMetadata(peer)) {
      const message = queue.backlog.shift() ?? this.#build(queue);
      if (message === undefined) return;
      this.#control.sendMetadata(peer, message);
      this.#count(message);
    }
  }

  #flushPartitions(peer: Peer): void {
    const queue = peer.partitionQueue;
    if (queue.streams.size + queue.backlog.length + peer.acknowledgements.length === 0) return;
    const { nowMs, config } = this.#context;
    const news = this.#newsFor(peer);
    if (news.streams.size > 0 && nowMs - news.sinceMs >= config.newsDelayMs / 2) this.#tellNews(news);
    const window = peer.appendWindow;
    for (let begun = this.#takeAcknowledgements(peer); peer.link !== undefined; begun = undefined) {
      if (window.roomBytes === 0) return;
      const whole = queue.backlog.shift() ?? (window.isCongested ? this.#buildFairly(peer) : this.#build(queue, begun));
      if (whole === undefined) return;
      const [message, ...parts] = cutMessage(whole, peer.partBytesFor(window)) as [readonly Uint8Array[]];
      if (parts.length > 0) queue.backlog.unshift(...parts);
      if (!window.send(message)) {
        queue.backlog.unshift(message);
        return;
      }
      this.#count(message);
    }
  }

  /** Begins a message with them. If it would wait behind a backlog, they take the costlier control channel. */
  #takeAcknowledgements(peer: Peer): WireWriter | undefined {
    const { acknowledgements, partitionQueue, appendWindow: window, brokerId } = peer;
    if (acknowledgements.length === 0) return undefined;
    peer.acknowledgements = [];
    const isSlow = window.roomBytes === 0 || window.isCongested || window.waitMs > ACKNOWLEDGEMENT_WAIT_MS_MAX;
    if (
      isSlow ||
      partitionQueue.backlog.length > 0 ||
      this.#context.transport.queuedBytes(brokerId, CHANNEL.append) > 0
    ) {
      for (const message of acknowledgements) this.#control.add(peer, { kind: 'raft', message });
      return undefined;
    }
    const writer = startPeerMessage();
    for (const message of acknowledgements) writeRaftMessage(writer, message);
    return writer;
  }

  #count(message: readonly Uint8Array[]): void {
    this.#context.metrics.appendMessagesSent++;
    this.#context.metrics.appendBytesSent += sizeOf(message);
  }

  #build({ streams }: AppendQueue, begun?: WireWriter): readonly Uint8Array[] | undefined {
    let writer = begun;
    const { appendMessageBytes } = this.#context.config;
    // A stream with more to send moves to the back. One that waits for an acknowledgement or the disk leaves the queue
    // until it is offered or woken again.
    for (const stream of streams) {
      const before = writer?.sizeBytes ?? 0;
      if (before >= appendMessageBytes) break;
      streams.delete(stream);
      writer = this.#write(stream, writer, Math.min(TURN_BYTES, appendMessageBytes - before));
    }
    return writer?.seal();
  }

  /** Fair queuing: turns go in the order in which they would end if all streams were sending at once. */
  #buildFairly(peer: Peer): readonly Uint8Array[] | undefined {
    const { partitionQueue: queue, appendWindow } = peer;
    const bytesMax = Math.min(appendWindow.stepBytes, this.#context.config.appendMessageBytes);
    const turns = Array.from(queue.streams, (stream) => ({
      stream,
      dueAtBytes: stream.startBytes + turnBytesOf(stream),
    }));
    let writer: WireWriter | undefined;
    for (const { stream } of turns.sort((some, other) => some.dueAtBytes - other.dueAtBytes)) {
      const before = writer?.sizeBytes ?? 0;
      // A message is read only when it is complete, so small turns must not share one with a large turn.
      const isTooLarge = before > 0 && before + turnBytesOf(stream) > bytesMax;
      if (isTooLarge || peer.appendReads >= CONGESTED_READS_MAX) break;
      queue.streams.delete(stream);
      writer = this.#write(stream, writer, Math.min(TURN_BYTES, bytesMax - before));
    }
    return writer?.seal();
  }

  #write(stream: AppendStream, writer: WireWriter | undefined, bytesMax: number): WireWriter | undefined {
    const range = stream.range;
    if (range === undefined || stream.reading) return writer;
    if (!stream.isCurrent(range.term)) {
      stream.reset();
      return writer;
    }
    if (range.lastIndex === range.prevIndex) return this.#writeEntries(stream, writer, []);
    if (stream.inFlightBytes >= this.#context.config.groupInFlightBytesMax) {
      // If the follower ignored those bytes, only its response to a poll will free them.
      return range.probe ? this.#writeEntries(stream, writer, []) : writer;
    }
    const { storage } = this.#context;
    const { replica } = stream;
    if (stream.peer.appendReads >= READS_MAX) {
      stream.peer.appendWaiting.add(stream);
      return writer;
    }
    const firstAllowed = replica.stateMachine.forbidsReplay === true ? 2 : 1;
    const firstIndex = logIndex(Math.max(storage.firstIndex(replica.replicaId), firstAllowed));
    if (range.prevIndex + 1 < firstIndex) {
      this.#compacted(stream, firstIndex);
      return writer;
    }
    const from = logIndex(range.prevIndex + 1);
    const entries = storage.readEntries(replica.replicaId, from, range.lastIndex, Math.max(bytesMax, 1));
    if (entries instanceof Promise) {
      this.#await(stream, range.term, entries);
      return writer;
    }
    return this.#writeEntries(stream, writer, entries);
  }

  #writeEntries(stream: AppendStream, writer: WireWriter | undefined, entries: readonly Entry[]): WireWriter {
    const message = stream.take(entries);
    this.#context.metrics.appendEntriesSent += entries.length;
    const target = writer ?? startPeerMessage();
    writeRaftMessage(target, message);
    if (stream.range !== undefined) stream.wake();
    return target;
  }

  /** Entries read from disk are verified again, so that followers get exactly the bytes that the leader sealed. */
  #await(stream: AppendStream, term: Term, reading: Promise<readonly Entry[]>): void {
    const { generation, peer } = stream;
    stream.reading = true;
    peer.appendReads++;
    const done = (entries: readonly Entry[]): void =>
      this.#context.enqueue(() => {
        stream.reading = false;
        peer.appendReads--;
        for (const waiting of peer.appendWaiting) waiting.wake();
        peer.appendWaiting.clear();
        if (peer.link === undefined || stream.replica.removed) return;
        const current = stream.generation === generation && stream.isCurrent(term);
        if (current && entries.length > 0) {
          for (const entry of entries) {
            if (!isEntryIntact(stream.replica.groupId, entry)) {
              throw new Error(`Entry ${entry.index} of group ${stream.replica.groupId} is corrupt on disk`);
            }
          }
          stream.queue.backlog.push(this.#writeEntries(stream, undefined, entries).seal());
        }
        if (stream.range !== undefined) stream.wake();
      });
    reading.then(done, (error: unknown) => (stream.replica.removed ? done([]) : this.#context.fail(error)));
  }

  /** The follower's next entry has left the WAL. Tells the core, which then requests a catch-up. */
  #compacted(stream: AppendStream, firstIndex: LogIndex): void {
    stream.reset();
    const { replica, follower } = stream;
    this.#context.enqueue(() => {
      if (replica.removed) return;
      replica.step({ kind: 'compacted', firstIndex });
      replica.step({ kind: 'peerReset', nowMs: this.#context.nowMs, replica: follower });
    });
  }
}

/** The size of a stream's next turn. It is a guess, because the entries are not read yet. */
function turnBytesOf({ hasOnlyNews, lastTurnBytes, replica }: AppendStream): number {
  return hasOnlyNews ? 0 : Math.max(lastTurnBytes, Math.min(replica.uncommittedBytes, TURN_BYTES));
}

/** A removed member gets no more entries, and campaigns until it learns of the commit. */
function mayWait({ replica, follower }: AppendStream): boolean {
  return !replica.stateMachine.isReadOnFollowers && replica.memberOf(follower) !== undefined;
}
