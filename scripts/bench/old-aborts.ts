/**
 * `node --expose-gc --import tsx scripts/bench/old-aborts.ts` measures the memory and the state of 100 partitions after
 * a year with one abort a minute in each. It uses the broker's classes, and fills the cache of blocks as readers would.
 */
import { ABORT_BLOCKS_MAX } from '../../src/broker/partition/log/partition-resources.ts';
import type { AbortBlock, BlockLink } from '../../src/broker/partition/transactions/abort-block.ts';
import { AbortedTransactions } from '../../src/broker/partition/transactions/aborted-transactions.ts';
import { ByteWriter } from '../../src/kafka-protocol/byte-writer.ts';
import { PromiseCache } from '../../src/std/promise-cache.ts';
import { WORK_SIZES } from '../../src/std/work-budgets.ts';

const PARTITIONS = 100;
const MINUTES = 365 * 24 * 60;
const RECORDS_A_MINUTE = 6_000;

function usedBytes(): number {
  // The second collection frees the buffers that the first has found dead.
  for (let count = 0; count < 2; count++) globalThis.gc!();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function afterOneYear(cache: PromiseCache<BlockLink, AbortBlock>): AbortedTransactions {
  const aborted = new AbortedTransactions();
  for (let minute = 1; minute <= MINUTES; minute++) {
    const lastOffset = minute * RECORDS_A_MINUTE;
    aborted.add({ producerId: 1_000, firstOffset: lastOffset - 500, lastOffset });
    const block = aborted.moveToLog(lastOffset, WORK_SIZES.abortsPerBlock);
    if (block !== undefined) void cache.get(aborted.links.at(-1)!, async () => block);
  }
  return aborted;
}

const kept: unknown[] = [];
const before = usedBytes();
const cache = new PromiseCache<BlockLink, AbortBlock>(ABORT_BLOCKS_MAX);
const writer = new ByteWriter();
for (let partition = 0; partition < PARTITIONS; partition++) {
  const aborted = await Promise.resolve(afterOneYear(cache));
  if (partition === 0) aborted.encode(writer);
  kept.push(cache, aborted);
}
const megabytes = ((usedBytes() - before) / 1e6).toFixed(0);
const stateBytes = Buffer.concat(writer.finish()).length;
console.log(`${megabytes} MB of heap and buffers, ${stateBytes} bytes in each state`);
