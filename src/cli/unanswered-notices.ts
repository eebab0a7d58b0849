import { addressOf, type Endpoint } from '../client/kafka-client.ts';

/** Reports each unresponsive bootstrap server once, with what the command tries next. */
export function unansweredNotices(
  servers: readonly Endpoint[],
  timeoutSeconds: number,
  write: (line: string) => void,
): (server: Endpoint, reason: string) => void {
  const remaining = new Set(servers.map(addressOf));
  return (server, reason) => {
    const address = addressOf(server);
    if (!remaining.delete(address)) return;
    const why = reason.trim().split('\n')[0];
    const next = remaining.size > 0 ? [...remaining].join(', ') : `again for up to ${timeoutSeconds} s`;
    write(`flotilla: ${address} is not responding (${why}); trying ${next}\n`);
  };
}
