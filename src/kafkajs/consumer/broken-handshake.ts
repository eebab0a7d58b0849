/**
 * The bug: a broker that fails during the handshake stops a consumer for good. A connection that breaks during the login
 * is reported like a wrong password, and one whose ApiVersions request has timed out counts as ready.
 */

import { wrap } from '../wrap.ts';
import { isOneOf, isTimeout, isUnreachable } from './errors.ts';
import type { ConsumerConnection } from './internals.ts';

const HANDSHAKE = ['ApiVersions', 'SaslHandshake', 'SaslAuthenticate'];

export function repairBrokenHandshake(connection: ConsumerConnection): void {
  let fault: unknown;

  function throwRealCause(error: unknown): never {
    throw fault && isOneOf(error, ['KafkaJSSASLAuthenticationError']) ? fault : error;
  }

  wrap(connection, 'authenticate', (authenticate) => authenticate().catch(throwRealCause));
  wrap(connection, 'send', (send, exchange) => {
    if (!HANDSHAKE.includes(exchange.request.apiName)) return send(exchange).catch(throwRealCause);
    fault = undefined;
    return send(exchange).catch(async (error: unknown) => {
      if (isUnreachable(error) || isTimeout(error)) fault = error;
      if (isTimeout(error)) await connection.disconnect();
      throw error;
    });
  });
}
