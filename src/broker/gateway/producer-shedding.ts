/**
 * Moves kafkajs producers off a degraded gateway. One request is rejected before anything of it is written, so kafkajs
 * refreshes its metadata and sends it to its new gateway.
 */
import type { ProduceRequest, ProduceResponse } from '../../kafka-protocol/messages/produce.ts';
import type { ConnectionFacts, RequestContext } from '../network/dispatch.ts';
import type { GatewayParts } from './gateway-parts.ts';
import { producePrompt } from './metadata-refresh-trigger.ts';

/** Another broker may name this gateway again. The producer is then served, so that it does not run out of retries. */
const AGAIN_AFTER_MS = 30_000;

export class ProducerShedding {
  readonly #parts: GatewayParts;
  readonly #redirectedMs = new WeakMap<ConnectionFacts, number>();

  constructor(parts: GatewayParts) {
    this.#parts = parts;
  }

  /** Undefined if the request is to be served. */
  redirect(request: ProduceRequest, { connection, listener }: RequestContext): ProduceResponse | undefined {
    if (request.acks === 0 || !this.#parts.choice.shedsClientsOf(listener)) return undefined;
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs < (this.#redirectedMs.get(connection) ?? Number.NEGATIVE_INFINITY) + AGAIN_AFTER_MS) return undefined;
    this.#redirectedMs.set(connection, nowMs);
    return producePrompt(request);
  }
}
