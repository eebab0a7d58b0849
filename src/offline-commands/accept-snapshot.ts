import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { META_FILE } from '../raft/identity/store.ts';
import { WAL_POSITION_FILE } from '../raft/identity/wal-marker.ts';
import { moveAside, type Say } from './move-aside.ts';
import { type ClusterCheck, checkOwners } from './set-aside.ts';
import type { StoppedBroker } from './stopped-brokers.ts';

/** Makes brokers forget how far their own WAL and those of their peers had got. */
export async function acceptSnapshot(brokers: readonly StoppedBroker[], check: ClusterCheck, say: Say): Promise<void> {
  const empty = brokers.find(({ directories }) => !existsSync(join(directories.data, META_FILE)));
  if (empty !== undefined) throw new Error(`${empty.directories.data} has no ${META_FILE}. Mount its snapshot first`);
  await checkOwners(brokers, check);
  for (const { id, directories } of brokers) {
    if (existsSync(join(directories.data, WAL_POSITION_FILE)))
      await moveAside(directories.data, [WAL_POSITION_FILE], say);
    say(`Broker ${id} accepts snapshots at its next start`);
  }
}
