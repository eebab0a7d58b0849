/** Finds the later jobs of dead jobs' keys in other partitions, where new partitions may have moved them. */
import type { LogRecord } from '../../../kafka-protocol/records.ts';
import { entryOf } from '../../../std/entry-of.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { requireOffsets } from '../../list-offsets.ts';
import { partitionForKey } from '../../partition-for-key.ts';
import { partitionsOf, type TopicPartition } from '../../topic-partition.ts';
import { readWhole } from '../dead-letters/read-letters.ts';

export interface KeyedJob {
  readonly partition: number;
  readonly key: Uint8Array;
  readonly timestamp: number;
}

export interface MovedKeysOptions {
  readonly client: KafkaClient;
  readonly topic: string;
  /** The keys of the dead jobs that are known beforehand, by {@link keyText}. */
  readonly keys: Iterable<string>;
  readonly signal: AbortSignal;
  mayHaveRun(source: TopicPartition, record: LogRecord): Promise<boolean>;
}

interface Search {
  readonly sinceMs: number;
  /** By partition, the offset at which it continues. */
  readonly next: Map<number, number>;
  /** By key and partition, the newest timestamp of a job that may have run. */
  readonly lastRuns: Map<string, Map<number, number>>;
}

export class MovedKeys {
  readonly #options: MovedKeysOptions;
  readonly #keys: Set<string>;
  #search: Search | undefined;

  constructor(options: MovedKeysOptions) {
    this.#options = options;
    this.#keys = new Set(options.keys);
  }

  /** Offsets of two partitions cannot be compared, so timestamps decide. */
  async overtakenAmong<Job extends KeyedJob>(jobs: readonly Job[]): Promise<Job[]> {
    const partitions = await partitionsOf(this.#options.client, this.#options.topic);
    const moved = jobs.filter(({ key, partition }) => partitionForKey(key, partitions.length) !== partition);
    if (moved.length === 0) return [];
    const search = this.#searchFor(moved);
    await this.#readOn(search, partitions);
    return moved.filter(({ key, partition, timestamp }) =>
      [...(search.lastRuns.get(keyText(key)) ?? [])].some(([other, ms]) => other !== partition && ms >= timestamp),
    );
  }

  /** It starts again if the search so far has passed over records that concern these jobs. */
  #searchFor(jobs: readonly KeyedJob[]): Search {
    const sinceMs = Math.max(0, Math.min(...jobs.map(({ timestamp }) => timestamp)));
    const knownCount = this.#keys.size;
    for (const { key } of jobs) this.#keys.add(keyText(key));
    if (this.#search === undefined || sinceMs < this.#search.sinceMs || this.#keys.size > knownCount)
      this.#search = { sinceMs, next: new Map(), lastRuns: new Map() };
    return this.#search;
  }

  async #readOn({ sinceMs, next, lastRuns }: Search, partitions: readonly TopicPartition[]): Promise<void> {
    const { client, signal, mayHaveRun } = this.#options;
    const starts = await requireOffsets(client, partitions, sinceMs);
    const ends = await requireOffsets(client, partitions, 'latest');
    for (const [at, source] of partitions.entries()) {
      const range = { ...source, from: next.get(source.partition) ?? starts[at]!, to: ends[at]! };
      next.set(source.partition, range.to);
      if (range.from >= range.to) continue;
      for await (const { records } of readWhole(client, range, signal)) {
        for (const record of records) {
          const key = record.key && keyText(record.key);
          if (key === null || !this.#keys.has(key) || !(await mayHaveRun(source, record))) continue;
          const ofKey = entryOf(lastRuns, key, () => new Map<number, number>());
          ofKey.set(source.partition, Math.max(ofKey.get(source.partition) ?? 0, record.timestamp));
        }
      }
    }
  }
}

export function keyText(key: Uint8Array): string {
  return Buffer.from(key).toString('latin1');
}
