/**
 * Sends entries: at the end of each pass, what all groups led here have for one peer goes into as few messages as possible, group after group, so that no group waits
 * for the backlog of another. Payloads are the views that the WAL's cache or the proposer holds.
 *
 * That entries are committed travels with the next ones: under load a message and a pass of the follower less for each entry. If none come, it leaves after a moment, for all groups at once.
 *
 * Entries of partitions take the append channel. The metadata log takes the control channel (control-sender.ts).
 *
 * Limits: bytes under way per (group, follower); the transport's budget per (peer, channel). What has no room waits here as a range, not as bytes.
 */
import { type LogIndex, logIndex, type Term } from '../../std/brands.ts';
import type { Entry } from '../../wal/replica-storage.ts';
import type { AppendRange } from '../core/types.ts';
import { CHANNEL } from '../transport.ts';
import type { AppendStream } from './append-stream.ts';
import type { ControlSender } from './control-sender.ts';
import { DeadlineTimer } from './deadline-heap.ts';
import type { DriverContext } from './driver-context.ts';
import { isEntryIntact } from './entry-checksum.ts';
import { cutMessage, sizeOf } from './message-parts.ts';
import type { AppendQueue, Peer } from './peer.ts';
import { startPeerMessage, writeRaftMessage } from './peer-codec.ts';
import type { WireWriter } from './wire.ts';

/** Payload bytes that one group adds to a message before the next group's turn. */
const TURN_BYTES = 256 * 1024;
/** Reads from the disk under way for one peer: with TURN_BYTES, what they may hold in memory. */
const READS_MAX = 16;

export class AppendSender {
  readonly #context: DriverContext;
  readonly #control: ControlSender;
  /** Streams that had only news when they were offered something last. */
  readonly #news = new Set<AppendStream>();
  readonly #newsTimer = new DeadlineTimer(() => this.#tellNews());

  constructor(context: DriverContext, control: ControlSender) {
    this.#context = context;
    this.#control = control;
  }

  /** The core wants a range sent. */
  offer(stream: AppendStream, range: AppendRange): void {
    if (stream.peer.link === undefined) return;
    if (range.probe) stream.forgetInFlight();
    stream.offer(range);
    if (stream.hasOnlyNews && mayWait(stream)) this.#keepNews(stream);
    else stream.wake();
  }

  #keepNews(stream: AppendStream): void {
    const { deadlines, nowMs, config } = this.#context;
    if (this.#news.size === 0) deadlines.schedule(this.#newsTimer, nowMs + config.newsDelayMs);
    this.#news.add(stream);
  }

  #tellNews(): void {
    for (const stream of this.#news) if (stream.range !== undefined) stream.wake();
    this.#news.clear();
  }

  /** Sends what can be sent to a peer. */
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
    while (peer.link !== undefined) {
      const whole = queue.backlog.shift() ?? this.#build(queue);
      if (whole === undefined) return;
      const [message, ...parts] = cutMessage(whole, peer.sizes.partBytes) as [readonly Uint8Array[]];
      if (parts.length > 0) queue.backlog.unshift(...parts);
      if (!this.#context.transport.send(peer.brokerId, CHANNEL.append, message)) {
        queue.backlog.unshift(message);
        return;
      }
      this.#count(message);
    }
  }

  #count(message: readonly Uint8Array[]): void {
    this.#context.metrics.appendMessagesSent++;
    this.#context.metrics.appendBytesSent += sizeOf(message);
  }

  #build({ streams }: AppendQueue): readonly Uint8Array[] | undefined {
    let writer: WireWriter | undefined;
    const { appendMessageBytes } = this.#context.config;
    // A stream with more to send goes behind the others; one that waits (for an acknowledgement, for the disk) is left out until it is offered or woken again.
    for (const stream of streams) {
      streams.delete(stream);
      const before = writer?.sizeBytes ?? 0;
      writer = this.#write(stream, writer, Math.min(TURN_BYTES, appendMessageBytes - before));
      if (writer !== undefined && writer.sizeBytes >= appendMessageBytes) break;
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
    if (stream.inFlightBytes >= this.#context.config.groupInFlightBytesMax) return writer;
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

  /** The entries are on the disk only. They are checked once more: what leaves this broker must be what the leader sealed. */
  #await(stream: AppendStream, term: Term, reading: Promise<readonly Entry[]>): void {
    const { generation, peer } = stream;
    stream.reading = true;
    peer.appendReads++;
    reading.then(
      (entries) =>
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
                throw new Error(`Entry ${entry.index} of group ${stream.replica.groupId} was read back damaged`);
              }
            }
            stream.queue.backlog.push(this.#writeEntries(stream, undefined, entries).seal());
          }
          if (stream.range !== undefined) stream.wake();
        }),
      (error: unknown) => {
        if (!stream.replica.removed) this.#context.fail(error);
      },
    );
  }

  /** The WAL no longer has what the follower needs; the core asks for a catch-up when it learns that. */
  #compacted(stream: AppendStream, firstIndex: LogIndex): void {
    stream.reset();
    const { replica, follower } = stream;
    this.#context.enqueue(() => {
      if (replica.removed) return;
      this.#context.step(replica, { kind: 'compacted', firstIndex });
      this.#context.step(replica, { kind: 'peerReset', nowMs: this.#context.nowMs, replica: follower });
    });
  }
}

/** Who was removed from the group gets no more entries, and asks for votes until it knows. */
function mayWait({ replica, follower }: AppendStream): boolean {
  return !replica.stateMachine.isReadOnFollowers && replica.memberOf(follower) !== undefined;
}
