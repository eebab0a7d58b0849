import type { Endpoint, KafkaClient } from '../../client/kafka-client.ts';
import { apiVersionsApi } from '../../kafka-protocol/messages/api-versions.ts';

export const PROBE = { api: apiVersionsApi, body: {}, maxVersion: 0 };
export const CONNECT_TIMEOUT_MS = 3000;
/** Longer than any request of a session may take. */
const PROBE_TIMEOUT_MS = 2 ** 31;

/** A connection that carries nothing but probes, so the sessions with a broker can share it. */
export class Prober {
  /** Rejects if the first connection fails. */
  readonly connected: Promise<unknown>;
  readonly #client: KafkaClient;
  readonly #broker: Endpoint;
  #probe: Promise<boolean> | undefined;

  constructor(client: KafkaClient, broker: Endpoint) {
    this.#client = client;
    this.#broker = broker;
    this.connected = client.askOnce(broker, PROBE, CONNECT_TIMEOUT_MS);
  }

  /** Concurrent calls share a probe. */
  isAnswered(): Promise<boolean> {
    this.#probe ??= isAnswered(this.#client, this.#broker).finally(() => {
      this.#probe = undefined;
    });
    return this.#probe;
  }

  close(): void {
    this.#client.close();
  }
}

export function isAnswered(client: KafkaClient, broker: Endpoint, timeoutMs = PROBE_TIMEOUT_MS): Promise<boolean> {
  return client.askOnce(broker, PROBE, timeoutMs).then(
    () => true,
    () => false,
  );
}
