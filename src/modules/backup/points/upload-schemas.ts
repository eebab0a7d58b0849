import { crc32c } from '../../../std/crc32c.ts';
import { createObject } from '../../../std/create-object.ts';
import type { Environment } from '../../../std/environment.ts';
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import { schemasKey } from '../../bucket/backup-keys.ts';
import type { ObjectRange, Point } from '../../bucket/point.ts';

export interface SchemaUpload {
  readonly folder: BackupFolder;
  readonly environment: Pick<Environment, 'timers' | 'random'>;
  readonly last: Point;
  /** Missing or corrupt objects of the last point. */
  readonly damaged: ReadonlySet<string>;
}

/** The schema registry's state for the next point. It can take megabytes, so points share it until it changes. */
export async function uploadSchemas(
  { folder, environment, last, damaged }: SchemaUpload,
  bytes: Uint8Array | undefined,
): Promise<ObjectRange | undefined> {
  if (bytes === undefined) return undefined;
  const content = { position: 0, sizeBytes: bytes.length, checksum: crc32c(bytes) };
  const known = last.schemas;
  if (known?.sizeBytes === content.sizeBytes && known.checksum === content.checksum && !damaged.has(known.key))
    return known;
  const key = schemasKey(last.number + 1, environment.random.bytes(8));
  await createObject({ ...environment, store: folder.store }, folder.keyOf(key), [bytes]);
  return { key, ...content };
}
