/**
 * The unsent range and the bytes in flight from one leader to one follower.
 *
 * Consecutive ranges are merged, so a slow link or disk leads to few large messages. Any other range replaces the
 * waiting one, because the core has rewound after a rejection or a reset.
 */
import { assert } from '../../../std/assert.ts';
import { type LogIndex, METADATA_GROUP_ID, type ReplicaId, type Term } from '../../../std/brands.ts';
import type { Entry } from '../../../wal/replica-storage.ts';
import type { AppendEntries, AppendRange } from '../../core/types.ts';
import type { LinkInfo } from '../../transport.ts';
import { payloadBytes } from '../entry-checksum.ts';
import { Fifo } from '../fifo.ts';
import type { ReplicaView } from '../replica-view.ts';

/** What a stream has sent above its share counts against it only up to here, as the link may have had room. */
const AHEAD_BYTES_MAX = 2 ** 20;

/** Entries that wait for one channel of a link. */
export interface AppendQueue {
  /** Streams of groups led here that have something to send, the longest waiting first. */
  readonly streams: Set<AppendStream>;
  /** Messages that are built and not sent yet. */
  readonly backlog: (readonly Uint8Array[])[];
  /** The virtual time of fair queuing: what a stream that always had entries would have sent so far. */
  servedBytes: number;
}

/** The part of a peer that its streams share. */
export interface AppendTarget {
  readonly link: LinkInfo | undefined;
  readonly partitionQueue: AppendQueue;
  readonly metadataQueue: AppendQueue;
  readonly appendWaiting: Set<AppendStream>;
  appendReads: number;
}

export class AppendStream {
  readonly replica: ReplicaView;
  readonly follower: ReplicaId;
  readonly peer: AppendTarget;
  readonly queue: AppendQueue;
  #range: AppendRange | undefined;
  /** Incremented when the range is replaced or dropped, so that a stale read is not sent. */
  generation = 0;
  reading = false;
  readonly #inFlight = new Fifo<{ readonly lastIndex: LogIndex; readonly bytes: number }>();
  inFlightBytes = 0;
  /** The queue's `servedBytes` at which this stream's next turn may start. */
  startBytes = 0;
  lastTurnBytes = 0;

  constructor(replica: ReplicaView, follower: ReplicaId, peer: AppendTarget) {
    this.replica = replica;
    this.follower = follower;
    this.peer = peer;
    this.queue = replica.groupId === METADATA_GROUP_ID ? peer.metadataQueue : peer.partitionQueue;
  }

  /** Asks for a turn at the end of the pass. */
  wake(): void {
    const { streams, servedBytes } = this.queue;
    if (streams.has(this)) return;
    this.startBytes = Math.min(Math.max(this.startBytes, servedBytes), servedBytes + AHEAD_BYTES_MAX);
    streams.add(this);
  }

  get range(): AppendRange | undefined {
    return this.#range;
  }

  /** True if only a new commit index is waiting. */
  get hasOnlyNews(): boolean {
    const range = this.#range;
    return range !== undefined && range.lastIndex === range.prevIndex && !range.probe;
  }

  offer(range: AppendRange): void {
    if (range.prevIndex < (this.#inFlight.last()?.lastIndex ?? 0)) this.forgetInFlight();
    const waiting = this.#range;
    if (waiting !== undefined && waiting.term === range.term && waiting.lastIndex === range.prevIndex) {
      this.#range = {
        ...waiting,
        lastIndex: range.lastIndex,
        commitIndex: range.commitIndex,
        probe: waiting.probe || range.probe,
      };
      return;
    }
    this.generation++;
    this.#range = range;
  }

  /** Builds the message for `entries` and removes them from the range. Without entries, it is a poll or the news. */
  take(entries: readonly Entry[]): AppendEntries {
    const range = this.#range;
    assert(range !== undefined, 'No range is waiting to be sent');
    const last = entries[entries.length - 1];
    assert(last === undefined || entries[0]!.index === range.prevIndex + 1, 'Entries must continue what was sent');
    const { from, to, term, prevIndex, prevTerm, commitIndex, probe } = range;
    if ((last?.index ?? prevIndex) >= range.lastIndex) this.#range = undefined;
    else
      this.#range = { ...range, prevIndex: last?.index ?? prevIndex, prevTerm: last?.term ?? prevTerm, probe: false };
    if (last !== undefined) {
      let bytes = 0;
      for (const entry of entries) bytes += payloadBytes(entry);
      this.#inFlight.push({ lastIndex: last.index, bytes });
      this.inFlightBytes += bytes;
      this.lastTurnBytes = bytes;
      this.startBytes += bytes;
      this.queue.servedBytes += bytes / (this.queue.streams.size + 1);
    }
    return { kind: 'appendEntries', from, to, term, prevIndex, prevTerm, entries, commitIndex, probe };
  }

  acknowledged(matchIndex: LogIndex): void {
    for (let first = this.#inFlight.peek(); first !== undefined && first.lastIndex <= matchIndex;) {
      this.inFlightBytes -= first.bytes;
      this.#inFlight.shift();
      first = this.#inFlight.peek();
    }
  }

  /** Called after a rejection and when the core has rewound. */
  forgetInFlight(): void {
    this.#inFlight.clear();
    this.inFlightBytes = 0;
  }

  reset(): void {
    this.generation++;
    this.#range = undefined;
    this.forgetInFlight();
  }

  isCurrent(term: Term): boolean {
    return this.replica.role === 'leader' && this.replica.currentTerm === term;
  }
}
