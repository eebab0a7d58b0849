/** Checks whether a port listens. A dead broker's port refuses the connection in well under a millisecond. */
import { connect, type LookupFunction, type Socket } from 'node:net';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import type { HostPort } from '../transport.ts';
import type { PeerNames } from './peer-names.ts';

/** unreachable: no answer in time, or an error that says nothing about the process. */
export type ProbeResult = 'listening' | 'refused' | 'unreachable';

/** Calls back once, never synchronously, and not after cancellation. `timeoutMs` starts once the name is resolved. */
export function probePort(
  place: HostPort,
  { names, timers }: { readonly names: PeerNames; readonly timers: Timers },
  timeoutMs: number,
  done: (result: ProbeResult) => void,
): TimerHandle {
  let socket: Socket | undefined;
  let timer: TimerHandle | undefined;
  let settled = false;
  const settle = (result: ProbeResult | undefined): void => {
    if (settled) return;
    settled = true;
    timer?.cancel();
    socket?.destroy();
    if (result !== undefined) done(result);
  };
  void names.resolve(place.host).then((addresses) => {
    const [first] = addresses;
    if (settled || first === undefined) return settle('unreachable');
    timer = timers.after(timeoutMs, () => settle('unreachable'));
    const lookup: LookupFunction = (_host, { all }, found) =>
      process.nextTick(() => found(null, all ? [...addresses] : first.address, first.family));
    socket = connect({ host: place.host, port: place.port, lookup });
    socket.on('connect', () => {
      names.noteReached(place, socket?.remoteAddress ?? first.address);
      settle('listening');
    });
    socket.on('error', (error: NodeJS.ErrnoException) => settle(isRefusal(error) ? 'refused' : 'unreachable'));
  });
  return { cancel: () => settle(undefined) };
}

/** A name with several addresses fails with the errors of all of them. */
function isRefusal(error: NodeJS.ErrnoException): boolean {
  if (error instanceof AggregateError) return error.errors.length > 0 && error.errors.every(isRefusal);
  return error.code === 'ECONNREFUSED';
}
