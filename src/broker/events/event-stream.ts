/** Streams the event log as server-sent events: first the retained events, then new ones. */
import type { Timers } from '../../std/environment.ts';
import type { EventLog } from './event-log.ts';

/** Keep-alives stop proxies from timing out, and detect disconnected readers. */
const KEEP_ALIVE_MS = 15_000;

export interface StreamOptions {
  readonly timers: Timers;
  /** Ignored if it dates from before the broker's last restart. */
  readonly lastEventId: string | undefined;
  readonly closed: AbortSignal;
}

export async function* eventStream(log: EventLog, options: StreamOptions): AsyncGenerator<string> {
  const [, session, number] = /^(\d+)-(\d+)$/.exec(options.lastEventId ?? '') ?? [];
  let after = Number(session) === log.session && Number(number) <= log.state.last ? Number(number) : 0;
  while (!options.closed.aborted) {
    const events = log.page(after);
    if (events.length === 0) {
      if (await staysQuiet(log, options)) yield ':\n\n';
      continue;
    }
    const missed = events[0]!.number - after - 1;
    if (missed > 0) yield `data: ${JSON.stringify({ kind: 'missed', events: missed })}\n\n`;
    yield events.map((event) => `id: ${log.session}-${event.number}\ndata: ${JSON.stringify(event)}\n\n`).join('');
    after = events.at(-1)!.number;
  }
}

function staysQuiet(log: EventLog, { timers, closed }: StreamOptions): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (isQuiet: boolean): void => {
      timer.cancel();
      stopListening();
      closed.removeEventListener('abort', wake);
      resolve(isQuiet);
    };
    const wake = (): void => end(false);
    const timer = timers.after(KEEP_ALIVE_MS, () => end(true));
    const stopListening = log.onAdded(wake);
    closed.addEventListener('abort', wake);
  });
}
