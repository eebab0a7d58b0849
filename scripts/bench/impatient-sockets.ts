import type { ISocketFactory } from 'kafkajs';
import { createSocketFactory } from '../../src/kafkajs/sockets/socket-factory.ts';

/** The socket factory of `flotilla/kafkajs`, under the name and path that release 0.2 gave it. */
export function impatientSockets(silenceMs: number): ISocketFactory {
  return createSocketFactory({ silenceMs });
}
