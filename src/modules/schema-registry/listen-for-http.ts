/** The registry's HTTP port: turns away web pages and strangers, before any body is read. */
import { REGISTRY_CONTENT_TYPE, type RegistryReply } from '../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../admin-api/registry-error.ts';
import { REGISTRY_LISTENER } from '../../broker/config/listener.ts';
import { tlsSettingsOf } from '../../broker/config/listener-tls.ts';
import { registryAdmitsAnonymous } from '../../broker/config/open-listeners.ts';
import { foreignSiteProblem, ownNamesOf } from '../../broker/http/refuse-http-request.ts';
import type { BrokerCore } from '../../broker/module.ts';
import type { HttpRequest, HttpServer } from '../../std/http.ts';
import type { Listener } from '../../std/network.ts';
import { errorReply, type Respond } from './registry-handler.ts';

const REFUSALS = {
  unauthenticated: new RegistryError(
    REGISTRY_ERROR.unauthenticated,
    'Authentication failed. Use the password or token of a Kafka user, or a client certificate',
  ),
  unavailable: new RegistryError(REGISTRY_ERROR.unavailable, 'This broker cannot check credentials now. Try again'),
};

export function listenForHttp(
  { config, identify, beforeResponse }: BrokerCore,
  server: HttpServer,
  respond: Respond,
  observe: (reply: RegistryReply) => RegistryReply,
): Promise<Listener> {
  const isTls = config['schema.registry.security.protocol'] === 'SSL';
  const address = {
    ...config['schema.registry.listener']!,
    tls: isTls ? tlsSettingsOf(config, REGISTRY_LISTENER) : undefined,
  };
  const rules = { listener: REGISTRY_LISTENER, admitsAnonymous: registryAdmitsAnonymous(config) };
  const ownNames = ownNamesOf(config);

  async function answer(request: HttpRequest): Promise<RegistryReply> {
    const problem = foreignSiteProblem(request, ownNames);
    if (problem !== undefined) return errorReply(new RegistryError(REGISTRY_ERROR.denied, problem));
    const lacksCertificate = address.tls?.clientAuth === 'required' && !request.hasCertificate;
    const caller = lacksCertificate ? 'unauthenticated' : await identify(request, rules);
    if (typeof caller === 'string') return errorReply(REFUSALS[caller]);
    return respond({ ...request, path: `${request.path}?${request.query}` }, caller);
  }

  return server.listen(address, async (request) => ({
    ...observe(await answer(request).finally(beforeResponse)),
    contentType: REGISTRY_CONTENT_TYPE,
    challenge: 'Basic realm="Schema registry", charset="UTF-8"',
  }));
}
