import type { ReplicaId } from '../../std/brands.ts';
import { type Disk, unlessMissing } from '../../std/disk.ts';
import { PARTITIONS_DIRECTORY, replicaFolders } from '../partition/log/replica-directory.ts';

/** Finishes replica removals that a crash interrupted. Those of one turn share a listing and a sync. */
export function remainsDestroyer(disk: Disk): (removed: ReplicaId) => Promise<void> {
  const waiting = new Set<ReplicaId>();
  let next: Promise<void> | undefined;

  async function destroyWaiting(): Promise<void> {
    const removed = new Set(waiting);
    waiting.clear();
    next = undefined;
    for (const { replicaId, directory } of await replicaFolders(disk)) {
      if (removed.has(replicaId)) await disk.removeDirectory(directory);
    }
    // A killed process may have removed a folder without a sync.
    await unlessMissing(disk.syncDirectory(PARTITIONS_DIRECTORY));
  }

  return (removed) => {
    waiting.add(removed);
    next ??= Promise.resolve().then(destroyWaiting);
    return next;
  };
}
