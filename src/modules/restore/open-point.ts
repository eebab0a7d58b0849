import type { BackupOrigin } from '../../broker/cluster/restored-from.ts';
import type { OpenStore } from '../../std/object-store.ts';
import { BackupDamageError, BackupFolder } from '../remote/backup/backup-folder.ts';
import { readHeldPoint } from '../remote/backup/holds.ts';
import type { FoundPoint } from '../remote/backup/restorable-point.ts';

/** What is restored from. `hold`: its name; the point itself is read where nobody could hold anything, and may be gone. */
export async function openPoint(
  openStore: OpenStore,
  { address, clusterId, point: number }: BackupOrigin,
  hold: string,
): Promise<FoundPoint> {
  const { store, prefix } = await openStore(address);
  const folder = new BackupFolder(store, prefix, clusterId);
  const point = (await readHeldPoint(folder, hold)) ?? (await folder.readPoint(number));
  if (point !== undefined) return { folder, point };
  throw new BackupDamageError(`Point ${number} is not there any more at ${folder.addressOf('')}`);
}
