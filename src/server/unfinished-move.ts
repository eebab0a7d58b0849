import { readProperties } from '../raft/identity/properties-file.ts';
import type { ReadableDisk } from '../raft/identity/wal-directory.ts';

/** It lies in the data directory while `flotilla storage move-wal` copies segments. */
export const UNFINISHED_MOVE_FILE = 'wal-move.properties';

export async function unfinishedMove(data: ReadableDisk): Promise<{ from: string; to: string } | undefined> {
  const remedy = 'Move it aside, and repeat flotilla storage move-wal before you start the broker';
  const move = await readProperties(data, UNFINISHED_MOVE_FILE, remedy);
  return move && { from: move.get('from') ?? '', to: move.get('to') ?? '' };
}
