/** Builds the content of a tiered object: whole batches, followed by their index. */

import type { TierablePartition } from '../../broker/partition/tier/tierable-partition.ts';
import type { TieredExtent } from '../../broker/partition/tier/tiered-extent.ts';
import { crc32c } from '../../std/crc32c.ts';
import { ExtentIndexWriter } from './extent-index.ts';
import type { TierRules } from './tier-rules.ts';

export interface ExtentContent {
  readonly extent: Omit<TieredExtent, 'term' | 'nonce'>;
  readonly content: readonly Uint8Array[];
  readonly sizeBytes: number;
}

/** Reads from the batch containing `from` up to `to` or a full object. Undefined if the records are being deleted. */
export async function readExtent(
  partition: Pick<TierablePartition, 'readBatches'>,
  { from, to }: { readonly from: number; readonly to: number },
  { objectBytes, indexIntervalBytes }: Pick<TierRules, 'objectBytes' | 'indexIntervalBytes'>,
): Promise<ExtentContent | undefined> {
  const index = new ExtentIndexWriter(indexIntervalBytes);
  const content: Uint8Array[] = [];
  let base = from;
  let next = from;
  let sizeBytes = 0;
  let checksum = 0;
  while (next < to && sizeBytes < objectBytes) {
    const run = await partition.readBatches(next, to);
    if (run === undefined) return undefined;
    if (content.length === 0) base = run.base;
    else if (run.base !== next) throw new Error(`Offset ${next} is followed by ${run.base}`);
    index.add(run.bytes);
    content.push(run.bytes);
    checksum = crc32c(run.bytes, checksum);
    sizeBytes += run.bytes.length;
    next = run.next;
  }
  const indexed = index.encode();
  return {
    extent: { base, next, sizeBytes, indexBytes: indexed.length, checksum, maxTimestampMs: index.maxTimestampMs },
    content: [...content, indexed],
    sizeBytes: sizeBytes + indexed.length,
  };
}
