/** Puts the registry together. Only a broker that has one loads this file. */

import { httpRegistry } from '../../admin-api/http-registry.ts';
import { RegistryClient } from '../../admin-api/registry-client.ts';
import { REGISTRY_LISTENER } from '../../broker/config/listener.ts';
import type { Caller } from '../../broker/http/http-clients.ts';
import { HttpMeter, REGISTRY_CONNECTIONS } from '../../broker/http/http-limits.ts';
import type { BrokerCore } from '../../broker/module.ts';
import { EVERY_RIGHT } from '../../broker/security/authorizer.ts';
import { ANONYMOUS } from '../../broker/security/principal.ts';
import type { HttpServer } from '../../std/http.ts';
import type { HttpClient } from '../../std/http-client.ts';
import type { Listener } from '../../std/network.ts';
import type { Thread } from '../../std/thread.ts';
import { externalRoutes } from './external-routes.ts';
import { listenForHttp } from './listen-for-http.ts';
import type { RegistryModule } from './module.ts';
import { Registry } from './registry.ts';
import { type Respond, registryHandler, withBody } from './registry-handler.ts';
import { REGISTRY_METRICS } from './registry-metrics.ts';
import { router } from './routes/router.ts';
import { schemaRoutes } from './routes/schema-routes.ts';
import { settingsRoutes } from './routes/settings-routes.ts';
import { subjectRoutes } from './routes/subject-routes.ts';
import { writingRoutes } from './routes/writing-routes.ts';

export interface RegistryMachine {
  readonly http: HttpServer;
  /** Runs `answerSchemaCall`, with a time limit. */
  readonly thread: Thread;
  /** For schema.registry.url. */
  readonly httpClient: HttpClient;
}

const EXTERNAL_TIMEOUT_MS = 10_000;
const THIS_BROKER: Caller = {
  principal: ANONYMOUS,
  clientHost: '',
  listener: '',
  rights: EVERY_RIGHT,
  asker: undefined,
  isAllowed: () => true,
};

export function createRegistry(core: BrokerCore, { http, thread, httpClient }: RegistryMachine): RegistryModule {
  const { config, cluster, log } = core;
  const urls = config['schema.registry.url'];
  const registry = new Registry(core, thread);
  const routes =
    urls === undefined
      ? [subjectRoutes, writingRoutes, schemaRoutes, settingsRoutes].flatMap((routesOf) => routesOf(registry))
      : externalRoutes(
          httpRegistry(httpClient, {
            urls,
            userInfo: config['schema.registry.basic.auth.user.info']?.reveal(),
            token: config['schema.registry.bearer.auth.token']?.reveal(),
            timeoutMs: EXTERNAL_TIMEOUT_MS,
          }),
        );
  const responses = new Map<number, number>();
  const count = <Reply extends { status: number }>(reply: Reply): Reply => {
    responses.set(reply.status, (responses.get(reply.status) ?? 0) + 1);
    return reply;
  };
  const respond: Respond = router(routes, log);
  const connections = new HttpMeter(REGISTRY_CONNECTIONS, core.environment.clock);
  let listener: Listener | undefined;
  return {
    client: new RegistryClient(({ method, path, body }) => respond(withBody(method, path, body), THIS_BROKER)),
    start: () => ({
      handlers: () => [registryHandler((request, caller) => respond(request, caller).then(count))],
      metrics: (metrics) => REGISTRY_METRICS.register(metrics, { state: () => cluster.image.schemas, responses }),
      limits: [connections.meter],
      certificates: () =>
        listener?.certificate ? [{ listener: REGISTRY_LISTENER, certificate: listener.certificate }] : [],
      async beforeServing() {
        if (urls === undefined) listener = await listenForHttp(core, http, respond, count);
        connections.watch(listener?.connections);
      },
      stop: () => listener?.close(),
    }),
  };
}
