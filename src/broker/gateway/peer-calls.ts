/**
 * Calls between gateways and leaders on the forward channel, and what brokers tell each other about being a gateway.
 *
 *     message = kind int8 | body
 *     status  = reach int32 | epoch int32 | wants a status in return bool | stranded consumers: optional int32 array
 *     call    = slot int32 | serial int64 | epoch int32 | API key int16 | request
 *     reply   = slot int32 | serial int64 | outcome int8 | response
 *     hurry, cancel = slot int32 | serial int64
 *
 * A broker raises its epoch for a peer whenever it misses that peer's heartbeats, and rejects calls of older epochs.
 * Their clients may have moved to another gateway, so serving them could write old records after newer ones.
 */
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import type { ForwardChannel } from '../../raft/forward-channel.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import { assert } from '../../std/assert.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { PageLoan } from '../../std/page-owner.ts';

const KIND = { status: 1, call: 2, reply: 3, hurry: 4, cancel: 5 } as const;
const OUTCOMES = ['answered', 'stale', 'failed'] as const;

export type CallOutcome =
  | { readonly kind: 'answered'; readonly response: ByteReader }
  /** Not served: the peer has missed this broker's heartbeats and raised its epoch. */
  | { readonly kind: 'stale' }
  /** The peer may or may not have served it. */
  | { readonly kind: 'failed' };

export interface CallControl {
  /** Asks for an immediate response with the data available. */
  hurry(): void;
  cancel(): void;
}

export type WriteBody = (writer: ByteWriter) => void;

/** Calls `reply` once, with undefined if there is no response. Returns a control if the call can wait for long. */
export type CallService = (
  from: BrokerId,
  request: ByteReader,
  reply: (response: WriteBody | undefined, pages?: PageLoan) => void,
) => CallControl | undefined;

interface OpenCall {
  readonly serial: number;
  readonly done: (outcome: CallOutcome) => void;
}

/** State for one connection to a peer. Calls are in arrays: a long-lived Map would keep their records alive. */
interface PeerLink {
  status: { readonly reach: number; readonly epoch: number; readonly stranded: readonly number[] } | undefined;
  readonly calls: (OpenCall | undefined)[];
  readonly freeSlots: number[];
  readonly served: ({ readonly serial: number; readonly control: CallControl } | undefined)[];
}

export interface PeerCallsOptions {
  readonly channel: ForwardChannel;
  readonly raft: Pick<RaftGroups, 'isBrokerLive' | 'onBrokerLivenessChanged'>;
  readonly services: ReadonlyMap<number, CallService>;
  /** False while this broker may be unable to apply metadata, and so would miss new topics. */
  readonly isFit: () => boolean;
  readonly onStatus: () => void;
}

export class PeerCalls {
  readonly #options: PeerCallsOptions;
  readonly #links = new Map<BrokerId, PeerLink>();
  readonly #epochs = new Map<BrokerId, number>();
  #serial = 0;
  #isGateway = false;
  #announcedReach = 0;
  #stranded: readonly number[] = [];

  constructor(options: PeerCallsOptions) {
    this.#options = options;
  }

  /** The number of brokers that this one can forward to, itself included; 0 while it takes no new clients. */
  get reach(): number {
    if (!this.#isGateway || !this.#options.isFit()) return 0;
    let reach = 1;
    for (const peer of this.#links.keys()) if (this.canCall(peer)) reach++;
    return reach;
  }

  /** The reach that another broker announced; 0 if it cannot be called. */
  reachOf(peer: BrokerId): number {
    return this.canCall(peer) ? this.#links.get(peer)!.status!.reach : 0;
  }

  /** Tells the other brokers which consumers this one reports as stranded, and returns what all brokers report. */
  shareStranded(keys: readonly number[]): number[] {
    const isSame = keys.length === this.#stranded.length && keys.every((key, at) => key === this.#stranded[at]);
    this.#stranded = keys;
    if (!isSame) for (const peer of this.#links.keys()) this.#sendStatus(peer, false);
    return keys.concat([...this.#links].flatMap(([peer, { status }]) => (this.canCall(peer) ? status!.stranded : [])));
  }

  canCall(peer: BrokerId): boolean {
    return this.#links.get(peer)?.status !== undefined && this.#options.raft.isBrokerLive(peer);
  }

  invite(): void {
    this.#isGateway = true;
    this.announce();
  }

  start(): void {
    const { channel, raft } = this.#options;
    channel.listen({
      message: (from, bytes) => this.#received(from, new ByteReader(bytes, 0, bytes.length, Number.POSITIVE_INFINITY)),
      linkChanged: (peer) => this.#linkChanged(peer),
    });
    raft.onBrokerLivenessChanged((peer, isLive) => {
      if (!isLive) this.#missed(peer);
      this.announce();
    });
    for (const peer of channel.linkedPeers()) this.#sendStatus(peer, true);
  }

  /** Other brokers stop naming this one as a gateway. Calls continue in both directions. */
  resign(): void {
    this.#isGateway = false;
    this.announce();
  }

  /** Undefined if the call could not be sent. Otherwise `done` is called once, later, unless the call is cancelled. */
  call(to: BrokerId, apiKey: number, request: WriteBody, done: OpenCall['done']): CallControl | undefined {
    if (!this.canCall(to)) return undefined;
    const link = this.#links.get(to)!;
    const slot = link.freeSlots.at(-1) ?? link.calls.length;
    assert(link.calls[slot] === undefined, 'A slot has one call, or a reply could reach the wrong request');
    const call: OpenCall = { serial: ++this.#serial, done };
    const writer = callMessage(KIND.call, slot, call.serial);
    writer.int32(link.status!.epoch);
    writer.int16(apiKey);
    request(writer);
    if (!this.#options.channel.send(to, writer.finish())) return undefined;
    link.freeSlots.pop();
    link.calls[slot] = call;
    const tell = (kind: number): void => {
      if (link.calls[slot] !== call) return;
      if (kind === KIND.cancel) release(link, slot);
      this.#options.channel.send(to, callMessage(kind, slot, call.serial).finish());
    };
    return { hurry: () => tell(KIND.hurry), cancel: () => tell(KIND.cancel) };
  }

  #received(from: BrokerId, reader: ByteReader): void {
    const link = this.#linkTo(from);
    const kind = reader.int8();
    if (kind === KIND.status) {
      const reach = reader.int32();
      const epoch = reader.int32();
      const wantsStatus = reader.bool();
      const count = reader.remaining === 0 ? 0 : reader.int32();
      link.status = { reach, epoch, stranded: Array.from({ length: count }, () => reader.int32()) };
      if (wantsStatus) this.#sendStatus(from, false);
      this.#options.onStatus();
      this.announce();
      return;
    }
    const slot = reader.int32();
    const serial = reader.int64();
    if (kind === KIND.call) {
      this.#serve(from, link, slot, serial, reader);
    } else if (kind === KIND.reply) {
      if (link.calls[slot]?.serial !== serial) return;
      const outcome = OUTCOMES[reader.int8()]!;
      release(link, slot).done(outcome === 'answered' ? { kind: outcome, response: reader } : { kind: outcome });
    } else if (link.served[slot]?.serial === serial) {
      if (kind === KIND.hurry) link.served[slot].control.hurry();
      else link.served[slot].control.cancel();
    }
  }

  #serve(from: BrokerId, link: PeerLink, slot: number, serial: number, reader: ByteReader): void {
    const send = (outcome: CallOutcome['kind'], response?: WriteBody, pages?: PageLoan): boolean => {
      const writer = callMessage(KIND.reply, slot, serial);
      writer.int8(OUTCOMES.indexOf(outcome));
      response?.(writer);
      return this.#options.channel.send(from, writer.finish(), pages);
    };
    if (reader.int32() !== this.#epochFor(from)) {
      send('stale');
      return;
    }
    const apiKey = reader.int16();
    const service = this.#options.services.get(apiKey);
    assert(service !== undefined, `Broker ${from} forwarded API ${apiKey}, which is never forwarded`);
    const control = service(from, reader, (response, pages) => {
      if (link.served[slot]?.serial === serial) link.served[slot] = undefined;
      if (this.#links.get(from) !== link) return;
      if (response === undefined || !send('answered', response, pages)) send('failed');
    });
    if (control !== undefined) link.served[slot] = { serial, control };
  }

  #linkChanged(peer: BrokerId): void {
    const link = this.#links.get(peer);
    this.#links.delete(peer);
    if (link !== undefined) abandon(link);
    this.#sendStatus(peer, false);
    this.announce();
  }

  #missed(peer: BrokerId): void {
    this.#epochs.set(peer, this.#epochFor(peer) + 1);
    const link = this.#links.get(peer);
    if (link !== undefined) abandon(link);
    this.#sendStatus(peer, false);
  }

  /** Tells the other brokers if the reach has changed. */
  announce(): void {
    const { reach } = this;
    if (reach === this.#announcedReach) return;
    this.#announcedReach = reach;
    for (const peer of this.#links.keys()) this.#sendStatus(peer, false);
  }

  #sendStatus(peer: BrokerId, wantsStatus: boolean): void {
    const writer = new ByteWriter(16);
    writer.int8(KIND.status);
    writer.int32(this.reach);
    writer.int32(this.#epochFor(peer));
    writer.bool(wantsStatus);
    writer.int32(this.#stranded.length);
    for (const key of this.#stranded) writer.int32(key);
    this.#options.channel.send(peer, writer.finish());
  }

  #epochFor(peer: BrokerId): number {
    return this.#epochs.get(peer) ?? 0;
  }

  #linkTo(peer: BrokerId): PeerLink {
    let link = this.#links.get(peer);
    if (link === undefined) {
      link = { status: undefined, calls: [], freeSlots: [], served: [] };
      this.#links.set(peer, link);
    }
    return link;
  }
}

function callMessage(kind: number, slot: number, serial: number): ByteWriter {
  const writer = new ByteWriter();
  writer.int8(kind);
  writer.int32(slot);
  writer.int64(serial);
  return writer;
}

function release(link: PeerLink, slot: number): OpenCall {
  const call = link.calls[slot]!;
  link.calls[slot] = undefined;
  link.freeSlots.push(slot);
  return call;
}

/** Ends the calls in both directions. */
function abandon(link: PeerLink): void {
  for (const served of link.served) served?.control.cancel();
  for (let slot = 0; slot < link.calls.length; slot++) {
    if (link.calls[slot] !== undefined) release(link, slot).done({ kind: 'failed' });
  }
}
