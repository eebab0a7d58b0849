/**
 * Requests between brokers, limited in number and size in both directions. Small ones use the control channel and large
 * ones the bulk channel. If the link goes down, a request rejects and its outcome is unknown.
 */
import type { BrokerId } from '../../../std/brands.ts';
import { DeadlineTimer } from '../../../std/deadline-heap.ts';
import { messageOf } from '../../../std/message-of.ts';
import type { DriverContext } from '../driver-context.ts';
import type { BulkSender } from './bulk-sender.ts';
import type { Peer } from './peer.ts';
import type { RequestItem } from './peer-codec.ts';

/** A request to another broker that was not answered. Whether it was handled is unknown. */
export class PeerRequestError extends Error {
  override name = 'PeerRequestError';
}

/** Larger requests and responses use the bulk channel, so that they do not delay heartbeats. */
const CONTROL_BYTES_MAX = 64 * 1024;

type Handler = (from: BrokerId, payload: Uint8Array) => Promise<Uint8Array>;

interface Outstanding {
  readonly to: BrokerId;
  readonly resolve: (payload: Uint8Array) => void;
  readonly reject: (error: PeerRequestError) => void;
  readonly timer: DeadlineTimer;
}

export class PeerRequests {
  readonly #context: DriverContext;
  readonly #bulkSender: BulkSender;
  readonly #handlers = new Map<string, Handler>();
  readonly #outstanding = new Map<number, Outstanding>();
  readonly #outstandingPerPeer = new Map<BrokerId, number>();
  readonly #servingPerPeer = new Map<BrokerId, number>();
  #nextId = 1;

  constructor(context: DriverContext, bulkSender: BulkSender) {
    this.#context = context;
    this.#bulkSender = bulkSender;
  }

  serve(service: string, handler: Handler): void {
    this.#handlers.set(service, handler);
  }

  request(to: BrokerId, service: string, payload: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    if (to === this.#context.brokerId) return this.#requestSelf(service, payload);
    return new Promise((resolve, reject) => {
      this.#context.enqueue(() => {
        const peer = this.#context.peers.get(to);
        const running = this.#outstandingPerPeer.get(to) ?? 0;
        if (peer?.link === undefined) return reject(new PeerRequestError(`The link to broker ${to} is down`));
        if (running >= this.#context.config.requestsMax) {
          return reject(new PeerRequestError(`Too many requests to broker ${to} are in flight`));
        }
        this.#outstandingPerPeer.set(to, running + 1);
        const id = this.#nextId++;
        const timer = new DeadlineTimer(() => this.#end(id)?.reject(new PeerRequestError('The request timed out')));
        this.#outstanding.set(id, { to, resolve, reject, timer });
        this.#context.deadlines.schedule(timer, this.#context.nowMs + timeoutMs);
        if (this.#send(peer, { kind: 'request', id, service, payload })) return;
        this.#end(id)?.reject(new PeerRequestError(`The link has no room for a request of ${payload.length} bytes`));
      });
    });
  }

  async #requestSelf(service: string, payload: Uint8Array): Promise<Uint8Array> {
    const handler = this.#handlers.get(service);
    if (handler === undefined) throw new PeerRequestError(`Unknown service: ${service}`);
    return handler(this.#context.brokerId, payload);
  }

  received(peer: Peer, item: RequestItem): void {
    if (item.kind === 'request') {
      this.#serve(peer, item.id, item.service, item.payload);
      return;
    }
    const outstanding = this.#outstanding.get(item.id);
    if (outstanding === undefined || outstanding.to !== peer.brokerId) return;
    this.#end(item.id);
    if (item.ok) outstanding.resolve(item.payload);
    else outstanding.reject(new PeerRequestError(Buffer.from(item.payload).toString('utf8')));
  }

  #serve(peer: Peer, id: number, service: string, payload: Uint8Array): void {
    const { link, brokerId } = peer;
    const answer = (ok: boolean, content: Uint8Array): void => {
      // On a new link, the response could be mistaken for that of another request.
      if (peer.link !== link || this.#send(peer, { kind: 'response', id, ok, payload: content })) return;
      const reason = Buffer.from(`The link has no room for a response of ${content.length} bytes`);
      this.#send(peer, { kind: 'response', id, ok: false, payload: reason });
    };
    const serving = this.#servingPerPeer.get(brokerId) ?? 0;
    const handler = this.#handlers.get(service);
    if (handler === undefined) return answer(false, Buffer.from(`Unknown service: ${service}`));
    if (serving >= this.#context.config.requestsMax)
      return answer(false, Buffer.from('Too many requests are in flight'));
    this.#servingPerPeer.set(brokerId, serving + 1);
    const settled = (ok: boolean, content: Uint8Array): void =>
      this.#context.enqueue(() => {
        this.#servingPerPeer.set(brokerId, this.#servingPerPeer.get(brokerId)! - 1);
        answer(ok, content);
      });
    handler(brokerId, payload).then(
      (content) => settled(true, content),
      (error: unknown) => settled(false, Buffer.from(messageOf(error))),
    );
  }

  /** False if the item is too large or the backlog is full. */
  #send(peer: Peer, item: RequestItem): boolean {
    if (item.payload.length > CONTROL_BYTES_MAX) return this.#bulkSender.send(peer, item);
    this.#context.sendControl(peer, item);
    return true;
  }

  linkDown(peer: Peer): void {
    for (const [id, { to, reject }] of this.#outstanding) {
      if (to !== peer.brokerId) continue;
      this.#end(id);
      reject(new PeerRequestError(`The link to broker ${to} went down`));
    }
  }

  close(): void {
    for (const [id, { reject }] of this.#outstanding) {
      this.#end(id);
      reject(new PeerRequestError('The broker is stopping'));
    }
  }

  #end(id: number): Outstanding | undefined {
    const outstanding = this.#outstanding.get(id);
    if (outstanding === undefined) return undefined;
    this.#outstanding.delete(id);
    this.#context.deadlines.cancel(outstanding.timer);
    this.#outstandingPerPeer.set(outstanding.to, this.#outstandingPerPeer.get(outstanding.to)! - 1);
    return outstanding;
  }
}
