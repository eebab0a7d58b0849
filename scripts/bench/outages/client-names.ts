import { createClient } from '../../../src/cli/connection-options.ts';
import type { KafkaClient } from '../../../src/client/kafka-client.ts';
import { findCoordinatorApi } from '../../../src/kafka-protocol/messages/find-coordinator.ts';
import { parseEndpoints } from '../../../test/support/clients/raw-client.ts';
import { partitionsFor } from './topic.ts';

const ATTEMPTS = 100;

/** Finds unused client ids and group ids that give the victim a certain role, so that no trial is lucky. */
export class ClientNames {
  readonly #brokers: string[];
  readonly #victim: number;
  readonly #client: KafkaClient;
  #count = 0;

  constructor(brokers: string[], victim: number) {
    this.#brokers = brokers;
    this.#victim = victim;
    this.#client = createClient({ bootstrapServer: parseEndpoints(brokers.join()), timeout: 60 });
  }

  /** Kafka has no gateways. It names several leaders, and any id will do. */
  clientId(isGatewayHit: boolean): Promise<string> {
    return this.#find('client', async (name) => {
      const leaders = new Set((await partitionsFor(this.#brokers, name)).map(({ leader }) => leader));
      return leaders.size > 1 || leaders.has(this.#victim) === isGatewayHit;
    });
  }

  groupId(isCoordinatorHit: boolean): Promise<string> {
    return this.#find('group', async (key) => {
      const { nodeId } = await this.#client.ask({
        api: findCoordinatorApi,
        body: { key, keyType: 0 },
        maxVersion: 3,
        codeOf: ({ errorCode }) => errorCode,
      });
      return (nodeId === this.#victim) === isCoordinatorHit;
    });
  }

  async #find(prefix: string, fits: (name: string) => Promise<boolean>): Promise<string> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const name = `${prefix}-${this.#count++}`;
      if (await fits(name)) return name;
    }
    throw new Error(`No ${prefix} id gives broker ${this.#victim} the wanted role`);
  }
}
