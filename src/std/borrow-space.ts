import { BLOCK_BYTES, type DiskFile, ifThereIsSpace } from './disk.ts';

/** A file that gives up its space, down to `floorBytes`. */
export interface Lender {
  readonly file: DiskFile;
  readonly floorBytes: number;
}

/**
 * Writes to a file that was opened with `failsWithoutSpace`. On a full disk, it cuts from the lender only what this
 * write needs, so that other writers find nothing to take. False if the lender has nothing left.
 */
export async function writeWithLoan(
  file: DiskFile,
  position: number,
  buffers: readonly Uint8Array[],
  { file: lender, floorBytes }: Lender,
): Promise<boolean> {
  while (!(await ifThereIsSpace(() => file.write(position, buffers)))) {
    const sizeBytes = await lender.size();
    if (sizeBytes <= floorBytes) return false;
    const blocks = Math.ceil(buffers.reduce((sum, { length }) => sum + length, 0) / BLOCK_BYTES);
    await lender.truncate(Math.max(floorBytes, sizeBytes - blocks * BLOCK_BYTES));
    await lender.sync();
  }
  return true;
}
