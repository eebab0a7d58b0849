/** What the clients of a trial did and when, and the pauses that follow from it. */

/** In seconds. `all` is a pause that had not ended with the fault, after at least half of its duration. */
export type Pause = number | 'all';
/** The longest pause of each kind of client. */
export type Pauses = Record<'send' | 'delivery', Record<string, Pause>>;
export type ClientEvent = 'sending' | 'sent' | 'received';
export type Report = (event: ClientEvent, value: string) => void;

interface Client {
  readonly kind: string;
  readonly role: keyof Pauses;
  /** The time of each event's first occurrence, by the record's value. */
  readonly times: Record<ClientEvent, Map<string, number>>;
}

export class Timeline {
  readonly #clients: Client[] = [];
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  add(kind: string, role: keyof Pauses): Report {
    const times: Client['times'] = { sending: new Map(), sent: new Map(), received: new Map() };
    this.#clients.push({ kind, role, times });
    return (event, value) => {
      if (!times[event].has(value)) times[event].set(value, this.#nowMs());
    };
  }

  get areAllRunning(): boolean {
    return this.#clients.every(({ times }) => times.sent.size + times.received.size > 0);
  }

  pausesSince(startMs: number): Pauses {
    const endMs = this.#nowMs();
    const acknowledged = new Map(this.#clients.flatMap(({ times }) => [...times.sent]));
    const pauses: Pauses = { send: {}, delivery: {} };
    for (const { kind, role, times } of this.#clients) {
      const [begun, ended] = role === 'send' ? [times.sending, times.sent] : [acknowledged, times.received];
      let longest = secondsOf(pauses[role][kind] ?? 0);
      for (const [value, fromMs] of begun) {
        const waitedMs = (ended.get(value) ?? endMs) - Math.max(fromMs, startMs);
        const isStuck = !ended.has(value) && waitedMs >= (endMs - startMs) / 2;
        longest = Math.max(longest, isStuck ? Number.POSITIVE_INFINITY : Math.round(waitedMs) / 1000);
      }
      pauses[role][kind] = Number.isFinite(longest) ? longest : 'all';
    }
    return pauses;
  }
}

const secondsOf = (pause: Pause): number => (pause === 'all' ? Number.POSITIVE_INFINITY : pause);

/** The median of the rounds, and their range if they differ. */
export function renderPauses(rounds: readonly Pause[]): string {
  const texts = rounds
    .toSorted((a, b) => secondsOf(a) - secondsOf(b) || 0)
    .map((pause) => (pause === 'all' ? pause : pause.toFixed(pause < 9.95 ? 1 : 0)));
  const median = texts[texts.length >> 1]!;
  return texts[0] === texts.at(-1) ? median : `${median} (${texts[0]}–${texts.at(-1)})`;
}
