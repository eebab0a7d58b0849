import type { BackupOrigin } from '../../../broker/cluster/metadata/restored-from.ts';
import type { OpenStore } from '../../../std/object-store.ts';
import { BackupDamageError, BackupFolder } from '../../bucket/backup-folder.ts';
import { readHeldPoint } from '../points/holds.ts';
import type { FoundPoint } from '../points/restorable-point.ts';

/** Reads a restore's point from its hold. Without a hold it reads the original, which may have expired. */
export async function openPoint(
  openStore: OpenStore,
  { address, clusterId, point: number }: BackupOrigin,
  hold: string,
): Promise<FoundPoint> {
  const { store, prefix } = await openStore(address);
  const folder = new BackupFolder(store, prefix, clusterId);
  const point = (await readHeldPoint(folder, hold)) ?? (await folder.readPoint(number));
  if (point !== undefined) return { folder, point };
  throw new BackupDamageError(`Recovery point ${number} no longer exists at ${folder.addressOf('')}`);
}
