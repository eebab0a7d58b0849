import { type Disk, type DiskFile, isUnreadable } from './disk.ts';

/** Undefined if the file is missing, or if the disk cannot read it. */
export async function readFile(disk: Disk, path: string): Promise<Uint8Array | undefined> {
  const sizeBytes = await disk.sizeOf(path);
  if (sizeBytes === undefined) return undefined;
  const file = await disk.openFile(path);
  return readIfReadable(file, 0, sizeBytes).finally(() => file.close());
}

export async function readIfReadable(
  file: Pick<DiskFile, 'read'>,
  position: number,
  length: number,
): Promise<Uint8Array | undefined> {
  try {
    return await file.read(position, length);
  } catch (error) {
    if (isUnreadable(error)) return undefined;
    throw error;
  }
}
