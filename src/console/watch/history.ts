import { HOUR_MS } from '../format.ts';
import { sum } from '../sum.ts';
import { BrokerTrack } from './broker-track.ts';
import { GroupTrack } from './group-track.ts';
import { givesRate, POLL_MS, type Poll } from './poll.ts';
import { Series } from './series.ts';

const RATE_MS = 3 * POLL_MS;

/** In-memory trends across polls. Deleted topics, groups and brokers are dropped. */
export class History {
  /** Records per second. */
  readonly written = new Series(POLL_MS, HOUR_MS);
  topics: ReadonlyMap<string, Series> = new Map();
  groups: ReadonlyMap<string, GroupTrack> = new Map();
  brokers: ReadonlyMap<number, BrokerTrack> = new Map();
  #last: Poll | undefined;

  see(look: Poll): void {
    this.#seeTopics(look);
    this.#seeGroups(look);
    this.brokers = new Map(look.brokers.map(({ id }) => [id, this.brokers.get(id) ?? new BrokerTrack()]));
    for (const { id, status } of look.brokers) this.brokers.get(id)!.seeLoad(look.atMs, status?.load);
    this.#last = look;
  }

  /** The current value of a rate series. Undefined until the second poll. */
  rateOf(series: Series | undefined): number | undefined {
    return this.#last && series?.mean(this.#last.atMs - RATE_MS, this.#last.atMs);
  }

  #seeTopics({ atMs, topics }: Poll): void {
    this.topics = new Map(
      [...topics.keys()].map((name) => [name, this.topics.get(name) ?? new Series(POLL_MS, HOUR_MS)]),
    );
    const elapsedMs = atMs - (this.#last?.atMs ?? atMs);
    if (!givesRate(elapsedMs)) return;
    let total = 0;
    for (const { name, partitions } of topics.values()) {
      const before = this.#last!.topics.get(name)?.partitions;
      const records = sum(partitions, ({ partition, end = 0 }) => Math.max(0, end - (before?.[partition]?.end ?? end)));
      this.topics.get(name)!.add(atMs, (1000 * records) / elapsedMs);
      total += records;
    }
    this.written.add(atMs, (1000 * total) / elapsedMs);
  }

  #seeGroups(look: Poll): void {
    // Keep groups whose coordinator did not respond.
    const unheard = new Set(look.brokers.filter(({ state }) => state !== 'up').map(({ id }) => id));
    const groups = new Map([...this.groups].filter(([, { group }]) => unheard.has(group.coordinator)));
    for (const group of look.groups) {
      const track = this.groups.get(group.name) ?? new GroupTrack(group);
      track.see(group, look);
      groups.set(group.name, track);
    }
    this.groups = groups;
  }
}
