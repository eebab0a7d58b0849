import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

export const LOOPBACK = '127.0.0.1';

export interface ReservedPort {
  readonly port: number;
  release(): void;
}

/**
 * Keeps a connection open on a port that nothing listens on. The system then does not pick the port for another test,
 * a broker can listen on it at any time, and clients are refused while that broker is down.
 */
export async function reservePort(wanted = 0): Promise<ReservedPort> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen({ port: wanted, host: LOOPBACK, exclusive: true }), 'listening');
  const { port } = server.address() as AddressInfo;
  const own = connect(port, LOOPBACK).on('error', () => {});
  try {
    await once(own, 'connect');
    // A client that was already trying the port may be accepted first.
    while (!sockets.some(({ remotePort }) => remotePort === own.localPort)) await once(server, 'connection');
  } finally {
    server.close();
    for (const socket of sockets) if (socket.remotePort !== own.localPort) socket.destroy();
  }
  return {
    port,
    release() {
      for (const socket of [own, ...sockets]) socket.destroy();
    },
  };
}
