/** The offsets of a time zone, from the data that comes with Node. Times are whole seconds, in milliseconds. */
import { entryOf } from '../../../std/entry-of.ts';

const SECOND_MS = 1000;
const OFFSET = /GMT([+-])(\d+):(\d+)/;
/** A format takes far longer to create than to use. */
const zones = new Map<string, TimeZone>();

export class TimeZone {
  readonly #format: Intl.DateTimeFormat;

  /** Throws if Node does not know the zone. */
  static named(name: string): TimeZone {
    return entryOf(zones, name.toLowerCase(), () => new TimeZone(name));
  }

  private constructor(timeZone: string) {
    this.#format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  }

  /** How far its clocks are ahead of UTC. */
  offsetAt(timeMs: number): number {
    const [, sign, hours = 0, minutes = 0] = OFFSET.exec(this.#format.format(timeMs)) ?? [];
    return (sign === '-' ? -1 : 1) * (60 * Number(hours) + Number(minutes)) * 60_000;
  }

  /** When the offset changes after `fromMs` and up to `toMs`. They must be too close for two changes. */
  changeBetween(fromMs: number, toMs: number): number | undefined {
    const offsetMs = this.offsetAt(fromMs);
    if (this.offsetAt(toMs) === offsetMs) return undefined;
    let [beforeMs, afterMs] = [fromMs, toMs];
    while (afterMs - beforeMs > SECOND_MS) {
      const middleMs = beforeMs + SECOND_MS * Math.floor((afterMs - beforeMs) / (2 * SECOND_MS));
      if (this.offsetAt(middleMs) === offsetMs) beforeMs = middleMs;
      else afterMs = middleMs;
    }
    return afterMs;
  }
}
