/** Finds the aborted transactions of a range of offsets, including those in the blocks of the log. */
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import type { PromiseCache } from '../../../std/promise-cache.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import type { LogRead, SegmentedLog } from '../log/segmented-log.ts';
import { type AbortBlock, type BlockLink, blockIn } from './abort-block.ts';
import { AbortedRecords } from './aborted-records.ts';
import type { AbortedTransactions } from './aborted-transactions.ts';
import { overlaps } from './packed-transactions.ts';

export interface AbortLookupOptions {
  readonly log: Pick<SegmentedLog, 'directory' | 'startOffset' | 'endOffset' | 'gapsTo'>;
  /** A block is undefined once retention or compaction has removed it, and with it all of its aborted records. */
  readonly cache: PromiseCache<BlockLink, AbortBlock | undefined>;
  /** The batch at `offset`, or the next one after a gap. Undefined if it cannot be read any more. */
  readBatch(offset: number): LogRead | Promise<LogRead | undefined> | undefined;
}

class LogChangedError extends Error {
  override name = 'LogChangedError';
}

export class AbortLookup {
  readonly #options: AbortLookupOptions;

  constructor(options: AbortLookupOptions) {
    this.#options = options;
  }

  /** The transactions that overlap [from, to). Undefined if the log was closed or replaced. Rejects like a read. */
  async within(aborted: AbortedTransactions, from: number, to: number): Promise<AbortedRecords | undefined> {
    const records = new AbortedRecords();
    const follow = async (links: readonly BlockLink[]): Promise<void> => {
      for (const link of links.filter((each) => overlaps(each, from, to))) {
        const block = await this.#options.cache.get(link, () => this.#read(link));
        if (block === undefined) continue;
        await follow(block.links);
        if (overlaps(block.transactions, from, to)) records.addWithin(block.transactions.unpack(), from, to);
      }
    };
    const view = aborted.view();
    try {
      await follow(view.links);
    } catch (error) {
      if (error instanceof LogChangedError) return undefined;
      throw error;
    }
    return view.recentWithin(from, to, records);
  }

  async #read({ markerOffset, lastOffset }: BlockLink): Promise<AbortBlock | undefined> {
    const { log, readBatch } = this.#options;
    const isInLog = markerOffset >= log.startOffset && markerOffset < log.endOffset;
    const read = isInLog ? await readBatch(markerOffset) : undefined;
    if (markerOffset < log.startOffset) return undefined;
    if (read === undefined || read.nextOffset <= markerOffset) throw new LogChangedError();
    const batch = read.pieces[0] && RecordBatch.at(read.pieces[0]);
    const block = batch?.baseOffset === markerOffset ? blockIn(batch) : undefined;
    if (block === undefined ? markerOffset < log.gapsTo : block.transactions.lastOffset === lastOffset) return block;
    throw new PartitionDamageError(
      log.directory,
      `the marker at offset ${markerOffset} lacks its aborted transactions`,
    );
  }
}
