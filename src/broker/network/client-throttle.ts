/**
 * What quotas make of the requests of one connection. As in Kafka (KIP-219) a client above its quota is answered at once, told how long it has to wait, and not read for that long.
 *
 * A response to Fetch that takes the client above its quota is sent, and the next one waits: so the largest batch comes through, however small the quota. Whoever is above it already, by other connections
 * of the same client, gets an empty response in its place.
 */
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import type { ClientAccount, ClientQuotas } from '../security/client-quotas.ts';
import type { Principal } from '../security/principal.ts';
import type { InFlightRequest } from './in-flight-request.ts';

/** Its thousandths, per cent of a second. */
const PER_CENT_OF_MS = 0.1;

export interface Wait {
  readonly ms: number;
  /** The response must not be sent. */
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

  /** Most that one response to Fetch should have. */
  fetchBytesMax(request: InFlightRequest): number {
    if (!this.#quotas.isActive) return Number.POSITIVE_INFINITY;
    return this.#accountOf(request).consumer?.burst ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Counts a Produce request when it is handed over, and gives the wait before the next one. Its response comes too late
   * for that: by then a client has pipelined all that it has.
   */
  admit(request: InFlightRequest, nowMs: number): number {
    if (!this.#quotas.isActive || request.handler.api.key !== ApiKey.Produce) return 0;
    return this.#accountOf(request).producer?.record(request.sizeBytes, nowMs) ?? 0;
  }

  /** Counts a request that was answered with so many bytes; undefined: the client need not wait. */
  settle(request: InFlightRequest, answerBytes: number, nowMs: number): Wait | undefined {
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
    } else if (key === ApiKey.Fetch && consumer !== undefined) {
      ms = consumer.waitMs(nowMs);
      isWithheld = ms >= 1;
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

/** The response as a client gets it that has to wait. */
export function throttledResponse(response: unknown, { ms, isWithheld }: Wait): unknown {
  const answered = isWithheld ? { errorCode: 0, sessionId: 0, responses: [] } : (response as object);
  return { ...answered, throttleTimeMs: ms };
}
