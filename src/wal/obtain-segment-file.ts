import { isNoSpace } from '../std/disk.ts';
import type { Recovered } from './recovery.ts';
import type { SegmentFiles } from './segment-files.ts';

/**
 * Gets a file for the first segment at startup. On a full disk it reuses the oldest segment, if nothing in it is live.
 * If the start is then interrupted, the next one finds that segment's state in the following segment's table.
 */
export async function obtainSegmentFile(files: SegmentFiles, { chain }: Recovered): Promise<void> {
  try {
    await files.create();
  } catch (error) {
    const [oldest, ...later] = chain.all;
    // Only the last segment's table can be unfinished.
    const isSpare = oldest?.liveBytes === 0 && later.length > 1 && !chain.all.some(({ damaged }) => damaged);
    if (!isNoSpace(error) || !isSpare) throw error;
    // The checkpoint that made its entries obsolete may not be synced yet.
    await (await later.at(-1)!.ready).sync();
    chain.remove(oldest);
    await files.giveBack(await oldest.ready, oldest.sizeBytes);
  }
}
