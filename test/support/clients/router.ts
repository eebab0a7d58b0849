/** Routes one client's requests to leaders and coordinators, and caches each route until a request fails. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from '../../../src/client/connection.ts';
import { expectNone, RequestError } from '../../../src/client/request-error.ts';
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../../../src/kafka-protocol/api.ts';
import { ErrorCode, isRetriable } from '../../../src/kafka-protocol/error-codes.ts';
import { findCoordinatorApi } from '../../../src/kafka-protocol/messages/find-coordinator.ts';
import { type Endpoint, openConnection, RETRY_BACKOFF_MS, requestLeaders } from './raw-client.ts';

/** The leader of a partition, or the coordinator of a group (key type 0) or of a transactional id (1). */
export type Addressee =
  { readonly topic: string; readonly partition: number } | { readonly key: string; readonly keyType: 0 | 1 };

export interface RoutedRequest<A extends AnyApi> {
  readonly api: A;
  readonly version: number;
  readonly body: EncodableRequestOf<A>;
  readonly codeOf: (response: DecodedResponseOf<A>) => number;
}

export interface RouterOptions {
  readonly bootstrap: readonly Endpoint[];
  /** For one attempt. */
  readonly requestTimeoutMs: number;
  /** For all attempts at a request. */
  readonly deliveryTimeoutMs: number;
  readonly onRequest?: (api: AnyApi, broker: Endpoint) => void;
}

/** Java waits 20 ms for the last transaction to end, which would be most of what a benchmark measures. */
const CONCURRENT_BACKOFF_MS = 1;

export class Router {
  readonly #options: RouterOptions;
  readonly #routes = new Map<string, Endpoint>();
  readonly #connections = new Map<string, Connection>();
  #lookups = 0;

  constructor(options: RouterOptions) {
    this.#options = options;
  }

  /** Allows one request per addressee at a time. Retries retriable errors until the delivery timeout. */
  async ask<A extends AnyApi>(addressee: Addressee, request: RoutedRequest<A>): Promise<DecodedResponseOf<A>> {
    const { requestTimeoutMs, deliveryTimeoutMs, onRequest } = this.#options;
    const { api, version, body, codeOf } = request;
    const name = JSON.stringify(addressee);
    for (const deadlineMs = performance.now() + deliveryTimeoutMs; ;) {
      let connection: Connection | undefined;
      try {
        const broker = this.#routes.get(name) ?? (await this.#find(addressee));
        this.#routes.set(name, broker);
        // As in real clients, all batches for a broker share a connection. The broker would close older ones.
        connection = await this.#connect('key' in addressee ? name : `${broker.host}:${broker.port}`, broker);
        onRequest?.(api, broker);
        const response = await connection.request(api, version, body, requestTimeoutMs);
        const code = codeOf(response);
        if (code === ErrorCode.CONCURRENT_TRANSACTIONS && performance.now() < deadlineMs) {
          await sleep(CONCURRENT_BACKOFF_MS);
          continue;
        }
        expectNone(api.name, code);
        return response;
      } catch (error) {
        connection?.close();
        for (const [key, each] of this.#connections) if (each === connection) this.#connections.delete(key);
        this.#routes.delete(name);
        if (isRefusal(error) || performance.now() >= deadlineMs) throw error;
        await sleep(RETRY_BACKOFF_MS);
      }
    }
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections.clear();
    this.#routes.clear();
  }

  async #connect(key: string, broker: Endpoint): Promise<Connection> {
    if (!this.#connections.has(key)) {
      const opened = await openConnection(broker, this.#options.requestTimeoutMs);
      if (this.#connections.has(key)) opened.close();
      else this.#connections.set(key, opened);
    }
    return this.#connections.get(key)!;
  }

  async #find(addressee: Addressee): Promise<Endpoint> {
    const { bootstrap, requestTimeoutMs } = this.#options;
    const connection = await openConnection(bootstrap[this.#lookups++ % bootstrap.length]!, requestTimeoutMs);
    const timer = setTimeout(() => connection.close(), requestTimeoutMs);
    try {
      if ('key' in addressee) {
        const coordinator = await connection.request(findCoordinatorApi, 2, addressee);
        expectNone(`Coordinator of ${addressee.key}`, coordinator.errorCode);
        return coordinator;
      }
      const leader = (await requestLeaders(connection, addressee.topic)).leaders.get(addressee.partition);
      if (leader === undefined) throw new RequestError(`Topic ${addressee.topic}`, ErrorCode.LEADER_NOT_AVAILABLE);
      return leader;
    } finally {
      clearTimeout(timer);
      connection.close();
    }
  }
}

/** Whether the broker returned a non-retriable error. */
export function isRefusal(error: unknown): error is RequestError {
  return error instanceof RequestError && !isRetriable(error.code);
}
