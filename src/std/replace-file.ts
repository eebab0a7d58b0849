import { BLOCK_BYTES, type Disk, ifThereIsSpace, type OpenOptions } from './disk.ts';

/** Atomic and durable, even across a power loss. Calls for one path must not overlap. */
export async function replaceFile(
  disk: Disk,
  path: string,
  bytes: Uint8Array,
  options?: Pick<OpenOptions, 'failsWithoutSpace'>,
): Promise<void> {
  const file = await disk.openFile(`${path}.tmp`, { ...options, create: true });
  try {
    await file.write(0, [bytes]);
    await file.truncate(bytes.length);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(`${path}.tmp`, path);
  await disk.syncDirectory(parentOf(path));
}

/** Lets the next {@link replaceFile} succeed on a full disk, by taking the space that the last one just gave back. */
export async function reserveReplacement(disk: Disk, path: string, sizeBytes: number): Promise<void> {
  await ifThereIsSpace(async () => {
    const file = await disk.openFile(`${path}.tmp`, { create: true, failsWithoutSpace: true });
    try {
      await file.write(0, [Buffer.alloc(Math.ceil(sizeBytes / BLOCK_BYTES) * BLOCK_BYTES, '\n')]);
      await file.sync();
    } finally {
      await file.close();
    }
    await disk.syncDirectory(parentOf(path));
  });
}

export function parentOf(path: string): string {
  return path.includes('/') ? path.slice(0, path.lastIndexOf('/')) : '.';
}
