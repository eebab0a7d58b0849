import { isNoSpace } from '../std/disk.ts';
import type { Recovered } from './recovery.ts';
import type { SegmentFiles } from './segment-files.ts';

/**
 * Gets a start the file for its first segment. On a full disk that is the oldest segment, if nothing in it is live.
 * Should the start be interrupted, the next one misses that segment, and finds everything in the table behind it.
 */
export async function obtainSegmentFile(files: SegmentFiles, { chain }: Recovered): Promise<void> {
  try {
    await files.create();
  } catch (error) {
    const [oldest, ...later] = chain.all;
    // Only the last segment's table can be unfinished.
    const isSpare = oldest?.liveBytes === 0 && later.length > 1 && !chain.all.some(({ damaged }) => damaged);
    if (!isNoSpace(error) || !isSpare) throw error;
    // The checkpoint that made its entries dead may have reached only the cache.
    await (await later.at(-1)!.ready).sync();
    chain.remove(oldest);
    await files.giveBack(await oldest.ready, oldest.sizeBytes);
  }
}
