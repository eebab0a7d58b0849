/**
 * Notices links that stay full, and measures on request what each link can carry. Traffic alone cannot tell a slow link
 * from a busy one, so a measurement fills idle links with padding.
 */
import type { BrokerId } from '../../../std/brands.ts';
import type { LinkRate } from '../../raft-group.ts';
import type { DriverServices } from '../driver-services.ts';
import type { Peer } from './peer.ts';
import { encodePeerItem } from './peer-codec.ts';
import { WINDOW_BYTES_MIN } from './send-window.ts';

/** A link stays full if it has been full for this much longer than not. */
const STAYS_FULL_MS = 1_500;
const MEASURE_MS = 2_500;
/** A link's measurement ends early when it has delivered its share of these bytes. */
const MEASURE_BYTES = 8 * 2 ** 20;
const LINK_BYTES_MIN = 2 ** 20;
const PADDING = new Uint8Array(32 * 1024);
/** If timers were overdue for this share of the time, the process was slow and not its links. */
const LATE_SHARE_MAX = 0.5;

interface MeasuredLink {
  readonly peer: Peer;
  readonly wasFull: boolean;
  readonly startBytes: number;
  bytesPerSecond: number | undefined;
}

interface Measurement {
  readonly links: readonly MeasuredLink[];
  readonly startMs: number;
  readonly done: (rates: LinkRate[] | undefined) => void;
  lateMs: number;
}

export class LinkMeter {
  readonly #context: DriverServices;
  readonly #fullMs = new WeakMap<Peer, number>();
  #tickedMs = 0;
  #measurement: Measurement | undefined;

  constructor(context: DriverServices) {
    this.#context = context;
  }

  /** The peers to which this broker has more to send than the link carries. */
  get fullLinks(): BrokerId[] {
    return this.#linkedPeers()
      .filter((peer) => (this.#fullMs.get(peer) ?? 0) >= STAYS_FULL_MS)
      .map(({ brokerId }) => brokerId);
  }

  /** Resolves to undefined if this process was too busy to tell, or another measurement was running. */
  measure(): Promise<LinkRate[] | undefined> {
    if (this.#measurement !== undefined) return Promise.resolve(undefined);
    const { fullLinks } = this;
    const links = this.#linkedPeers().map((peer) => ({
      peer,
      wasFull: fullLinks.includes(peer.brokerId),
      startBytes: deliveredBytes(peer),
      bytesPerSecond: undefined,
    }));
    return new Promise((done) => {
      this.#measurement = { links, startMs: this.#context.clock.monotonicMs(), done, lateMs: 0 };
      this.#context.schedule();
    });
  }

  /** At the end of each pass, so that entries get a window's room before the padding does. */
  tick(lateMs: number): void {
    const { nowMs, peers } = this.#context;
    const passedMs = nowMs - this.#tickedMs;
    this.#tickedMs = nowMs;
    // Padding fills links too, and must not cause the next measurement.
    if (this.#measurement !== undefined) return this.#continue(this.#measurement, lateMs);
    for (const peer of peers.values()) {
      const isFull = peer.live && peer.windows.some((window) => window.isFull);
      const fullMs = (this.#fullMs.get(peer) ?? 0) + (isFull ? passedMs : -passedMs);
      this.#fullMs.set(peer, Math.min(2 * STAYS_FULL_MS, Math.max(0, fullMs)));
    }
  }

  #continue(measurement: Measurement, lateMs: number): void {
    const { links, startMs, done } = measurement;
    const tookMs = Math.max(1, this.#context.clock.monotonicMs() - startMs);
    const enoughBytes = Math.max(LINK_BYTES_MIN, MEASURE_BYTES / links.length);
    measurement.lateMs += Math.max(0, lateMs);
    for (const link of links) {
      if (link.bytesPerSecond !== undefined) continue;
      const bytes = deliveredBytes(link.peer) - link.startBytes;
      if (bytes >= enoughBytes || tookMs >= MEASURE_MS) link.bytesPerSecond = Math.round((1000 * bytes) / tookMs);
      else pad(link.peer, WINDOW_BYTES_MIN + Math.min(bytes, enoughBytes - bytes));
    }
    if (tookMs < MEASURE_MS) return;
    this.#measurement = undefined;
    if (measurement.lateMs > LATE_SHARE_MAX * tookMs) return done(undefined);
    done(links.map(({ peer, wasFull, bytesPerSecond = 0 }) => ({ to: peer.brokerId, wasFull, bytesPerSecond })));
  }

  #linkedPeers(): Peer[] {
    return [...this.#context.peers.values()].filter(({ live, link }) => live && link !== undefined);
  }
}

function deliveredBytes({ windows }: Peer): number {
  return windows.reduce((sum, window) => sum + window.deliveredBytes, 0);
}

function pad({ appendWindow: window, link }: Peer, inFlightBytesMax: number): void {
  const hasRoom = (): boolean => window.roomBytes > 0 && window.inFlightBytes < inFlightBytesMax;
  if (link === undefined || !hasRoom()) return;
  while (hasRoom()) if (!window.send(encodePeerItem({ kind: 'padding', bytes: PADDING }))) return;
  window.requestReceipt();
}
