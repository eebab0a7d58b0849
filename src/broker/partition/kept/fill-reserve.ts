/** Space for filling the holes of one kept file on a full disk. That file then pays it back. */
import { writeWithLoan } from '../../../std/borrow-space.ts';
import { type Disk, type DiskFile, ifThereIsSpace, unlessMissing } from '../../../std/disk.ts';
import { Semaphore } from '../../../std/semaphore.ts';
import { KEPT_DIRECTORY } from './kept-files.ts';

const PATH = `${KEPT_DIRECTORY}/reserve`;
const WRITE_BYTES = 1024 * 1024;

export class FillReserve {
  #file: DiskFile | undefined;
  readonly #loans = new Semaphore(1);
  readonly #disk: Disk;
  readonly #sizeBytes: number;

  constructor(disk: Disk, sizeBytes: number) {
    this.#disk = disk;
    this.#sizeBytes = sizeBytes;
  }

  async open(): Promise<void> {
    await ifThereIsSpace(async () => {
      this.#file ??= await unlessMissing(this.#disk.openFile(PATH, { create: true, failsWithoutSpace: true }));
    });
  }

  /** Writes to a file that was opened with `failsWithoutSpace`. False if even the reserve is too small. */
  async write(target: DiskFile, position: number, buffers: readonly Uint8Array[]): Promise<boolean> {
    if (await ifThereIsSpace(() => target.write(position, buffers))) return true;
    const file = this.#file;
    return (
      file !== undefined && this.#loans.run(() => writeWithLoan(target, position, buffers, { file, floorBytes: 0 }))
    );
  }

  /** Takes free space, and then that of the file at `sparePath`. */
  async replenish(sparePath?: string): Promise<void> {
    const file = this.#file;
    const sizeBytes = (await file?.size()) ?? this.#sizeBytes;
    if (file === undefined || sizeBytes >= this.#sizeBytes) return;
    const spare = sparePath === undefined ? undefined : await unlessMissing(this.#disk.openFile(sparePath));
    const zeros = new Uint8Array(WRITE_BYTES);
    try {
      for (let at = sizeBytes; at < this.#sizeBytes; at += WRITE_BYTES) {
        const buffers = [zeros.subarray(0, this.#sizeBytes - at)];
        const isWritten = await (spare === undefined
          ? ifThereIsSpace(() => file.write(at, buffers))
          : writeWithLoan(file, at, buffers, { file: spare, floorBytes: 0 }));
        await file.sync();
        if (!isWritten) return;
      }
    } finally {
      await spare?.close();
    }
  }

  async remove(): Promise<void> {
    if (this.#file === undefined) return;
    await this.#file.close();
    this.#file = undefined;
    await this.#disk.removeFile(PATH);
  }
}
