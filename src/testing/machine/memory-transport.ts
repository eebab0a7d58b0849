import type { PeerTransportOptions } from '../../raft/peer-network.ts';
import {
  type Channel,
  type LinkDownReason,
  MESSAGE_BYTES_MAX,
  type MessagePieces,
  type PeerAddress,
  type Transport,
  type TransportHandlers,
} from '../../raft/transport.ts';
import type { BrokerId } from '../../std/brands.ts';

const RETRY_MS = 100;
const NO_HANDLERS: TransportHandlers = { linkUp() {}, linkDown() {}, message() {} };

/** What the transports of one cluster share. */
export interface Switchboard {
  readonly transports: Map<BrokerId, MemoryTransport>;
  isCut(one: number, other: number): boolean;
  /** Opens and closes links until they match the running transports and the cuts. */
  rewire(): void;
}

/** One direction of a link. */
interface Link {
  readonly to: MemoryTransport;
  readonly queuedBytes: Record<Channel, number>;
}

/** Links between brokers in one thread. Their events reach a broker in order, because all use its `timers.soon`. */
export class MemoryTransport implements Transport {
  handlers = NO_HANDLERS;
  onWritable: Transport['onWritable'] = () => {};
  readonly #board: Switchboard;
  readonly #options: PeerTransportOptions;
  readonly #id: BrokerId;
  readonly #links = new Map<BrokerId, Link>();
  /** The links as the handlers know them. What they send for a previous link must not travel on the next. */
  readonly #announced = new Map<BrokerId, Link>();
  readonly #reported = new Map<BrokerId, LinkDownReason>();
  #peers: readonly BrokerId[] = [];
  #isRetrying = false;

  constructor(board: Switchboard, options: PeerTransportOptions) {
    this.#board = board;
    this.#options = options;
    this.#id = options.local.brokerId;
  }

  async start(): Promise<void> {
    this.#board.transports.set(this.#id, this);
    this.#board.rewire();
  }

  setPeers(peers: readonly PeerAddress[]): void {
    this.#peers = peers.map(({ brokerId }) => brokerId);
    this.#board.rewire();
  }

  isUp(peer: BrokerId): boolean {
    return this.#announced.has(peer);
  }

  send(peer: BrokerId, channel: Channel, pieces: MessagePieces): boolean {
    const link = this.#links.get(peer);
    if (link === undefined || link !== this.#announced.get(peer)) return false;
    const { to, queuedBytes } = link;
    const isFull = (): boolean => queuedBytes[channel] >= MESSAGE_BYTES_MAX;
    if (isFull()) return false;
    const bytes = Buffer.concat(pieces);
    pieces.written?.();
    queuedBytes[channel] += bytes.length;
    to.#options.timers.soon(() => {
      if (this.#links.get(peer) !== link) return;
      if (isFull()) this.#options.timers.soon(() => this.onWritable(peer, channel));
      queuedBytes[channel] -= bytes.length;
      to.handlers.message(this.#id, channel, bytes);
    });
    return true;
  }

  queuedBytes(peer: BrokerId, channel: Channel): number {
    return this.#links.get(peer)?.queuedBytes[channel] ?? 0;
  }

  reset(peer: BrokerId): void {
    this.#disconnect(peer);
    this.#retryLater();
  }

  async close(): Promise<void> {
    if (this.#board.transports.get(this.#id) !== this) return;
    this.handlers = NO_HANDLERS;
    this.#board.transports.delete(this.#id);
    this.#board.rewire();
  }

  rewire(): void {
    for (const peer of this.#links.keys()) if (typeof this.#reach(peer) === 'string') this.#disconnect(peer);
    for (const peer of this.#peers.filter((each) => !this.#links.has(each))) {
      const other = this.#reach(peer);
      if (typeof other === 'string') this.#reportDown(peer, other);
      else if (this.#accepts(other) && other.#accepts(this)) {
        this.#linkTo(other);
        other.#linkTo(this);
      } else {
        this.#reportDown(peer, 'rejected');
        this.#retryLater();
      }
    }
  }

  #reach(peer: BrokerId): MemoryTransport | LinkDownReason {
    if (this.#board.isCut(this.#id, peer)) return 'broken';
    const other = this.#board.transports.get(peer);
    if (other === undefined) return 'refused';
    return this.#peers.includes(peer) && other.#peers.includes(this.#id) ? other : 'broken';
  }

  #accepts(other: MemoryTransport): boolean {
    const { local, acceptPeer, refuseRollback } = this.#options;
    const peer = other.#options.local;
    return peer.clusterId === local.clusterId && (acceptPeer(peer) ?? refuseRollback(peer)) === undefined;
  }

  #linkTo(to: MemoryTransport): void {
    const link: Link = { to, queuedBytes: [0, 0, 0, 0] };
    this.#links.set(to.#id, link);
    this.#reported.delete(to.#id);
    this.#options.timers.soon(() => {
      this.#announced.set(to.#id, link);
      this.handlers.linkUp(to.#options.local);
    });
  }

  #disconnect(peer: BrokerId): void {
    const link = this.#links.get(peer);
    if (link === undefined) return;
    this.#links.delete(peer);
    this.#reportDown(peer, 'broken');
    link.to.#disconnect(this.#id);
  }

  #reportDown(peer: BrokerId, reason: LinkDownReason): void {
    if (this.#reported.get(peer) === reason) return;
    this.#reported.set(peer, reason);
    this.#options.timers.soon(() => {
      this.#announced.delete(peer);
      this.handlers.linkDown(peer, reason);
    });
  }

  #retryLater(): void {
    if (this.#isRetrying) return;
    this.#isRetrying = true;
    this.#options.timers.after(RETRY_MS, () => {
      this.#isRetrying = false;
      this.#board.rewire();
    });
  }
}
