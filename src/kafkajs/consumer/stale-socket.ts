/**
 * The bug: a connection mixes up its sockets. It keeps a partial response across a reconnect, and then misreads all
 * later ones. It also listens to its former socket, and opens two if two requests find it closed.
 */

import { wrap } from '../wrap.ts';
import type { ConsumerConnection } from './internals.ts';

const SIZE_BYTES = 4;

export function repairStaleSocket(connection: ConsumerConnection): void {
  let connecting: Promise<unknown> | undefined;
  wrap(connection, 'connect', (connect) => {
    if (connection.isConnected()) return connect();
    if (connecting) return connecting;
    connection.socket?.destroy();
    Object.assign(connection, { chunks: [], bytesBuffered: 0, bytesNeeded: SIZE_BYTES });
    connecting = connect().finally(() => {
      connecting = undefined;
    });
    return connecting;
  });
  wrap(connection, 'disconnect', (disconnect) => {
    // Closing it again would let requests in for a moment, which never end, and add a listener to the dead socket.
    const isClosed = !connection.isConnected() && connection.socket?.destroyed !== false;
    return isClosed ? Promise.resolve() : disconnect();
  });
}
