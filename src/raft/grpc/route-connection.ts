/**
 * Routes a connection to the Raft port by its first bytes. The lean client always starts with the same 51
 * bytes, and gets the lean server. Everything else goes to grpc-js: control streams, proxies and tools.
 */
import type { Socket } from 'node:net';
import type { Timers } from '../../std/environment.ts';
import { LEAN_OPENING } from './http2/grpc-call.ts';
import { KEEPALIVE_MS } from './peer-call.ts';

export interface Routes {
  /** `first` was read from the socket already. */
  lean(first: Buffer): void;
  /** The socket still has all its bytes. */
  grpcJs(): void;
}

/** Takes one of the routes, or closes the socket if the client ends or stays silent before that is decided. */
export function routeConnection(socket: Socket, timers: Timers, routes: Routes): void {
  let first: Buffer = Buffer.alloc(0);
  const drop = (): void => void socket.destroy();
  const timer = timers.after(KEEPALIVE_MS, drop);
  const read = (): void => {
    const bytes = socket.read() as Buffer | null;
    if (bytes === null) return;
    first = Buffer.concat([first, bytes]);
    const length = Math.min(first.length, LEAN_OPENING.length);
    const isLean = first.compare(LEAN_OPENING, 0, length, 0, length) === 0;
    if (isLean && length < LEAN_OPENING.length) return;
    timer.cancel();
    socket.off('readable', read).off('end', drop);
    if (isLean) routes.lean(first);
    else {
      socket.unshift(first);
      routes.grpcJs();
    }
  };
  socket.on('error', () => {});
  socket.once('close', () => timer.cancel());
  socket.on('end', drop).on('readable', read);
}
