/** The schema registry on a real machine: loaded only by brokers that have one. */
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { createRegistry } from '../../modules/schema-registry/create-registry.ts';
import type { CreateRegistry } from '../../modules/schema-registry/module.ts';
import { httpClientWith } from '../../node/http/http-client-with.ts';
import type { HttpServer } from '../../std/http.ts';
import { Secret } from '../../std/secret.ts';
import { workerThread } from './worker-thread.ts';

/** For one schema, or one comparison with a subject's versions. Other clients wait meanwhile. */
const TIME_LIMIT_MS = 10_000;
const PREFIX = 'schema.registry.';

export interface OpenRegistry {
  readonly create: CreateRegistry;
  close(): Promise<void>;
}

export function openRegistry(config: BrokerConfig, http: HttpServer): OpenRegistry {
  const thread = workerThread('schema-thread', TIME_LIMIT_MS);
  const tls = Object.entries(config)
    .filter(([name, value]) => name.startsWith(`${PREFIX}ssl.`) && value !== undefined)
    .map(([name, value]) => [name.slice(PREFIX.length), value instanceof Secret ? value.reveal() : `${value}`]);
  const httpClient = httpClientWith(Object.fromEntries(tls));
  return {
    create: (core) => createRegistry(core, { http, thread, httpClient }),
    close() {
      httpClient.close();
      return thread.close();
    },
  };
}
