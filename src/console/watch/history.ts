import { entryOf } from '../../std/entry-of.ts';
import { sum } from '../sum.ts';
import { BrokerTrack } from './broker-track.ts';
import { GroupTrack } from './group-track.ts';
import { hourSeries } from './hour-series.ts';
import { givesRate, POLL_MS, type Poll } from './poll.ts';
import type { Series } from './series.ts';

const RATE_MS = 3 * POLL_MS;

/** In-memory trends across polls. Deleted topics, groups and brokers are dropped. */
export class History {
  /** Records per second. */
  readonly written = hourSeries();
  topics: ReadonlyMap<string, Series> = new Map();
  groups: ReadonlyMap<string, GroupTrack> = new Map();
  brokers: ReadonlyMap<number, BrokerTrack> = new Map();
  /** The lag of Iceberg exports, by topic. */
  readonly exportLags = new Map<string, Series>();
  #last: Poll | undefined;

  see(look: Poll): void {
    this.#seeTopics(look);
    this.#seeGroups(look);
    this.#seeExports(look);
    this.brokers = new Map(look.brokers.map(({ id }) => [id, this.brokers.get(id) ?? new BrokerTrack()]));
    for (const { id, status } of look.brokers) this.brokers.get(id)!.seeLoad(look.atMs, status?.load);
    this.#last = look;
  }

  /** The current value of a rate series. Undefined until the second poll. */
  rateOf(series: Series | undefined): number | undefined {
    return this.#last && series?.mean(this.#last.atMs - RATE_MS, this.#last.atMs);
  }

  #seeTopics({ atMs, topics }: Poll): void {
    this.topics = new Map([...topics.keys()].map((name) => [name, this.topics.get(name) ?? hourSeries()]));
    const elapsedMs = atMs - (this.#last?.atMs ?? atMs);
    if (!givesRate(elapsedMs)) return;
    let total = 0;
    for (const { name, partitions } of topics.values()) {
      const before = this.#last!.topics.get(name)?.partitions;
      const records = sum(partitions, ({ partition, end = 0 }) => {
        const known = before?.[partition];
        return known === undefined ? end : Math.max(0, end - (known.end ?? end));
      });
      this.topics.get(name)!.add(atMs, (1000 * records) / elapsedMs);
      total += records;
    }
    this.written.add(atMs, (1000 * total) / elapsedMs);
  }

  #seeExports({ atMs, topics, exports }: Poll): void {
    const known = new Set([...topics.keys(), ...exports.map(({ topic }) => topic)]);
    for (const topic of this.exportLags.keys()) if (!known.has(topic)) this.exportLags.delete(topic);
    for (const { topic, lagMs } of exports) entryOf(this.exportLags, topic, hourSeries).add(atMs, lagMs);
  }

  #seeGroups(look: Poll): void {
    const unheard = new Set(look.brokers.filter(({ state }) => state !== 'up').map(({ id }) => id));
    // A group that is not listed may only have lost its coordinator.
    const groups = new Map(
      [...this.groups].filter(([, { group }]) => look.mayLackGroups || unheard.has(group.coordinator)),
    );
    for (const track of groups.values()) track.isCurrent = false;
    for (const group of look.groups) {
      const track = this.groups.get(group.name) ?? new GroupTrack(group);
      track.see(group, look);
      groups.set(group.name, track);
    }
    this.groups = groups;
  }
}
