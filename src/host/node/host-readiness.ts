/** The readiness of a whole host. A broker asks its supervisor, which asks every broker, over their IPC channels. */
import type { ChildProcess } from 'node:child_process';

const REQUEST = 'ready?';
const BROKER_TIMEOUT_MS = 2_000;
const SUPERVISOR_TIMEOUT_MS = 4_000;

/** Resolves to the reason why something is not ready, or to undefined if it is ready. */
export type Readiness = () => Promise<string | undefined>;

interface Channel {
  on(name: 'message', listener: (message: unknown) => void): unknown;
  send?(message: string | object, callback: () => void): unknown;
}

/** A broker's end. It reports its `own` readiness, and returns that of the host. */
export function readinessOfHost(own: Readiness): Readiness {
  return exchange(process, own, SUPERVISOR_TIMEOUT_MS, 'The supervisor is not responding');
}

/** The supervisor's end. It returns the function to call with each process that is started. */
export function collectReadiness(ids: readonly number[]): (index: number, child: ChildProcess) => void {
  const running = new Map<number, Readiness>();
  const ofHost: Readiness = async () => {
    const reasons = await Promise.all(ids.map((_, index) => running.get(index)?.() ?? 'It is not running'));
    const index = reasons.findIndex((reason) => reason !== undefined);
    return index < 0 ? undefined : `Broker ${ids[index]} is not ready. ${reasons[index]}`;
  };
  return (index, child) => {
    running.set(index, exchange(child, ofHost, BROKER_TIMEOUT_MS, 'It is not responding'));
    child.on('exit', () => running.delete(index));
  };
}

/** Serves `own` to the other end, and returns the other end's. Concurrent calls share one request. */
function exchange(channel: Channel, own: Readiness, timeoutMs: number, silence: string): Readiness {
  let pending: Promise<string | undefined> | undefined;
  let settle: ((reason: string | undefined) => void) | undefined;
  // With a callback, a broken channel is no uncaught error.
  const send = (message: string | object): void => void channel.send?.(message, () => {});
  channel.on('message', (message) => {
    if (message === REQUEST) void own().then((reason) => send({ unready: reason ?? null }));
    else if (message instanceof Object && 'unready' in message)
      settle?.((message.unready as string | null) ?? undefined);
  });
  return () => {
    pending ??= new Promise((resolve) => {
      const timer = setTimeout(() => settle?.(silence), timeoutMs);
      settle = (reason) => {
        clearTimeout(timer);
        pending = undefined;
        resolve(reason);
      };
      send(REQUEST);
    });
    return pending;
  };
}
