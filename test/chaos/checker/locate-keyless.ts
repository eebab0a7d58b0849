/** kafkajs does not say where it put a keyless record, and a retry puts it elsewhere. Only readers can tell. */
import { type ClientEvent, type HistoryEvent, isClientEvent, type SendMop } from '../history/history.ts';

/**
 * The history with each keyless record sent to every partition of its topic in which it was read. A record that nobody
 * read stays at the first partition, where the other checks find it missing.
 */
export function locateKeyless(events: readonly HistoryEvent[]): readonly HistoryEvent[] {
  if (!events.some((event) => isClientEvent(event) && event.keyless !== undefined)) return events;
  const readIn = keysByValue(events);
  const open = new Map<number, ClientEvent['keyless']>();
  return events.map((event) => {
    if (!isClientEvent(event) || event.f !== 'send') return event;
    if (event.type === 'invoke') open.set(event.process, event.keyless);
    const widths = open.get(event.process);
    if (widths === undefined) return event;
    const value = (event as ClientEvent<'send'>).value.flatMap(([, first, sent]) => {
      const read = readIn.get(typeof sent === 'number' ? sent : sent[1]) ?? [];
      const keys = [...read].filter((key) => key >= first && key < first + widths[first]!);
      return (keys.length === 0 ? [first] : keys).map((key): SendMop => ['send', key, sent]);
    });
    return { ...event, value };
  });
}

function keysByValue(events: readonly HistoryEvent[]): ReadonlyMap<number, ReadonlySet<number>> {
  const readIn = new Map<number, Set<number>>();
  for (const event of events) {
    if (!isClientEvent(event) || event.f !== 'poll') continue;
    for (const [, polled = {}] of (event as ClientEvent<'poll'>).value) {
      for (const [key, records] of Object.entries(polled)) {
        for (const [, value] of records) readIn.set(value, (readIn.get(value) ?? new Set<number>()).add(Number(key)));
      }
    }
  }
  return readIn;
}
