/** Finds the letters of a dead-letter topic that nobody has handled, for its retention. */
import type { Cluster } from '../../../broker/cluster/cluster.ts';
import type { PartitionLog } from '../../../broker/partition/partition-log.ts';
import { scanRecords } from '../../../broker/partition/scan-records.ts';
import { checksumOf, type LetterOrigin, letterOriginOf } from '../../../kafka-protocol/dead-letter-headers.ts';
import type { NamedLetter } from '../../../kafka-protocol/jobs-api.ts';
import { recordAt } from '../../../kafka-protocol/records.ts';
import type { BrokerId } from '../../../std/brands.ts';
import { entryOf } from '../../../std/entry-of.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { SHARE_CALL_TIMEOUT_MS } from '../../groups/share/share-calls.ts';
import { type LetterSource, LOST_LETTERS, NEEDED_LETTERS } from './letter-calls.ts';

const READ = { maxBytes: 512 * 1024, isolation: 'committed' } as const;

interface Letter extends LetterOrigin, NamedLetter {
  /** Its own offset. */
  readonly at: number;
}

/** The open letters of one job partition in one read. `isCertain` is false if its leader has not responded. */
interface Open {
  readonly letters: readonly Letter[];
  readonly isCertain: boolean;
}

export class OpenLetters {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Records that cannot be read may be open letters. */
  async first(log: PartitionLog, range: OffsetRange): Promise<number> {
    let { from } = range;
    for await (const { letters, to } of this.#read(log, range)) {
      const sources = await Promise.all([...Map.groupBy(letters, sourceName).values()].map((own) => this.#openOf(own)));
      const offsets = sources.flatMap((open) => open.letters[0]?.at ?? []);
      if (offsets.length > 0) return Math.min(...offsets);
      from = to;
    }
    return from;
  }

  /** A partition that has not responded is not asked again, because retention must go on. Its loss stays uncounted. */
  async prepareLoss(log: PartitionLog, range: OffsetRange): Promise<() => void> {
    const losses = new Map<string, { readonly origin: LetterOrigin; count: number; isSilent: boolean }>();
    for await (const { letters } of this.#read(log, range)) {
      for (const [name, own] of Map.groupBy(letters, sourceName)) {
        const loss = entryOf(losses, name, () => ({ origin: own[0]!, count: 0, isSilent: false }));
        const open = loss.isSilent ? undefined : await this.#openOf(own);
        // A failover can write a letter twice.
        if (open?.isCertain) loss.count += new Set(open.letters.map(({ offset }) => offset)).size;
        else loss.isSilent = true;
      }
    }
    return () => {
      for (const { origin, count } of losses.values()) if (count > 0) this.#report(origin, count);
    };
  }

  /** It ends at a record that cannot be read. Below feature level 18, no group keeps its letters. */
  async *#read(log: PartitionLog, range: OffsetRange): AsyncGenerator<{ letters: Letter[]; to: number }> {
    if (this.#cluster.image.featureLevel < LEVEL.keptJobs) return yield { letters: [], to: range.to };
    for (let { from } = range; from < range.to && log.isReady;) {
      const letters: Letter[] = [];
      const scanned = await scanRecords(log, { from, to: range.to }, READ, (at, cursor, batch) => {
        const record = cursor && recordAt(batch, cursor);
        const origin = record && letterOriginOf(record.headers);
        if (origin !== undefined)
          letters.push({ ...origin, at, checksum: checksumOf(record!), timestamp: record!.timestamp });
        return true;
      });
      if (typeof scanned === 'string') return;
      from = scanned.to;
      yield { letters, to: from };
    }
  }

  /** The letters have the same source. Those of a deleted topic are not open. */
  async #openOf(letters: readonly Letter[]): Promise<Open> {
    const found = this.#find(letters[0]!);
    if (found === undefined) return { letters: [], isCertain: true };
    const named = letters.map(({ offset, round, checksum, timestamp }) => ({ offset, round, checksum, timestamp }));
    const request = { ...found.source, letters: named };
    const response =
      found.leader === undefined
        ? undefined
        : await NEEDED_LETTERS.call(this.#cluster.routes, found.leader, request, SHARE_CALL_TIMEOUT_MS).catch(
            () => undefined,
          );
    const needed = response?.needed?.map((at) => letters[at]!);
    return { letters: needed ?? letters, isCertain: needed !== undefined };
  }

  #report(origin: LetterOrigin, count: number): void {
    const found = this.#find(origin);
    if (found?.leader === undefined) return;
    LOST_LETTERS.call(this.#cluster.routes, found.leader, { ...found.source, count }, SHARE_CALL_TIMEOUT_MS).catch(
      () => undefined,
    );
  }

  #find({ group, topic, partition }: LetterOrigin): { source: LetterSource; leader: BrokerId | undefined } | undefined {
    const { image, routes } = this.#cluster;
    const known = image.topics.get(topic);
    const placement = known?.partitions[partition];
    if (known === undefined || placement === undefined) return undefined;
    const source = { groupId: group, topicId: known.topicId, partition };
    return { source, leader: routes.leaderOf(placement.groupId)?.leader };
  }
}

function sourceName({ topic, partition, group }: LetterOrigin): string {
  return `${topic} ${partition} ${group}`;
}
