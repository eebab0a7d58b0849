/**
 * Applies quotas to one connection. As in Kafka (KIP-219), a client over its quota gets an immediate response with a
 * throttle time, and is muted for that long.
 *
 * The Fetch response that exceeds the quota is still sent, so even the largest batch gets through a small quota. If the
 * client's other connections have already exceeded it, the response is empty.
 */
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import type { ClientAccount, ClientQuotas } from '../security/client-quotas.ts';
import type { Principal } from '../security/principal.ts';
import type { InFlightRequest } from './in-flight-request.ts';

/** One millisecond, as a percentage of a second. */
const PER_CENT_OF_MS = 0.1;

export interface Wait {
  readonly ms: number;
  /** The response is replaced by an empty one. */
  readonly isWithheld: boolean;
}

export class ClientThrottle {
  readonly #quotas: ClientQuotas;
  #account: ClientAccount | undefined;
  #version: unknown;
  #principal: Principal | undefined;
  #clientId: string | null | undefined;

  constructor(quotas: ClientQuotas) {
    this.#quotas = quotas;
  }

  fetchBytesMax(request: InFlightRequest): number {
    if (!this.#quotas.isActive) return Number.POSITIVE_INFINITY;
    return this.#accountOf(request).consumer?.burst ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Charges a Produce request at dispatch, and returns the throttle time. Charging at response time would be too late,
   * because the client would have pipelined everything by then.
   */
  admit(request: InFlightRequest, nowMs: number): number {
    if (!this.#quotas.isActive || request.handler.api.key !== ApiKey.Produce) return 0;
    return this.#accountOf(request).producer?.record(request.sizeBytes, nowMs) ?? 0;
  }

  /** Charges a completed request. Returns undefined if the client is not throttled. */
  charge(request: InFlightRequest, answerBytes: number, nowMs: number): Wait | undefined {
    if (!this.#quotas.isActive) return undefined;
    const { producer, consumer, requests } = this.#accountOf(request);
    const { waitedMs } = this.#quotas;
    const { key } = request.handler.api;
    let ms = request.waitMs;
    let isWithheld = false;
    let cause: keyof typeof waitedMs = 'request';
    if (key === ApiKey.Produce && producer !== undefined) {
      ms = producer.waitMs(nowMs);
      cause = 'produce';
    } else if ((key === ApiKey.Fetch || key === ApiKey.ShareFetch) && consumer !== undefined) {
      ms = consumer.waitMs(nowMs);
      // A ShareFetch has locked its records, and carries the results of acknowledgements.
      isWithheld = ms >= 1 && key === ApiKey.Fetch;
      if (!isWithheld) ms = consumer.record(answerBytes, nowMs);
      cause = 'fetch';
    }
    if (requests !== undefined) {
      const requestMs = requests.record(request.handlingMs * PER_CENT_OF_MS, nowMs);
      if (requestMs > ms) {
        ms = requestMs;
        cause = 'request';
      }
    }
    if (ms < 1) return undefined;
    waitedMs[cause] += ms;
    return { ms: Math.ceil(ms), isWithheld };
  }

  #accountOf({ principal, clientId }: InFlightRequest): ClientAccount {
    const { version } = this.#quotas;
    if (
      this.#account === undefined ||
      version !== this.#version ||
      clientId !== this.#clientId ||
      principal !== this.#principal
    ) {
      this.#account = this.#quotas.accountOf(principal, clientId ?? '');
      this.#version = version;
      this.#clientId = clientId;
      this.#principal = principal;
    }
    return this.#account;
  }
}

export function throttledResponse(response: unknown, { ms, isWithheld }: Wait): unknown {
  // The session id stays, or the client would give up its session.
  const withheld = isWithheld ? { responses: [], nodeEndpoints: [] } : {};
  return { ...(response as object), ...withheld, throttleTimeMs: ms };
}
