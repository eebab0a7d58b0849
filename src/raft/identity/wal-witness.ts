/**
 * Owns `wal-position.properties`, which records outside the WAL how far the WAL was flushed. A WAL that ends earlier has
 * lost votes or acknowledged entries: its volume was replaced or rolled back, or its newest segments are gone. Nothing
 * inside the WAL can show that.
 */
import { type Disk, DiskError } from '../../std/disk.ts';
import { IdentityError } from './identity-error.ts';
import { readProperties, writeProperties } from './properties-file.ts';
import type { Store } from './store.ts';

export const WAL_POSITION_FILE = 'wal-position.properties';
const FLUSHED_LSN = 'flushed.lsn';
const REMEDY = 'Delete it if the directory wal is the one that this broker last ran with';
/** The recorded position is only a lower bound, so a broker that is short of these skips the write. */
const SHORTAGES: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT', 'EMFILE', 'ENFILE']);

export class WalWitness {
  readonly #disk: Disk;
  #flushedLsn: number;
  #writes: Promise<void> = Promise.resolve();

  private constructor(disk: Disk, flushedLsn: number) {
    this.#disk = disk;
    this.#flushedLsn = flushedLsn;
  }

  /** `disk` must not wait for space. */
  static async open(disk: Disk, store: Pick<Store, 'cluster'>): Promise<WalWitness> {
    // A store has neither voted nor acknowledged before it joins a cluster, and it flushes its WAL before it does.
    if (store.cluster === undefined) return new WalWitness(disk, 0);
    const properties = await readProperties(disk, WAL_POSITION_FILE, REMEDY);
    return new WalWitness(disk, Number(properties?.get(FLUSHED_LSN) ?? 1));
  }

  /** Throws an {@link IdentityError} if a WAL that ends at `lastLsn` lacks something that was flushed. */
  check(lastLsn: number): void {
    if (lastLsn >= this.#flushedLsn) return;
    const what =
      lastLsn === 0
        ? 'its write-ahead log is gone (the directory wal has no segment)'
        : `its write-ahead log is older than the rest (it ends at frame ${lastLsn}, and had reached frame ${this.#flushedLsn})`;
    throw new IdentityError(
      `The data directory (log.dirs) belongs to a cluster but ${what}, so its votes and acknowledgements are lost. If wal is a volume of its own, mount the right one. Otherwise give an empty directory; the broker then gets its data from its peers`,
    );
  }

  record(flushedLsn: number): Promise<void> {
    this.#writes = this.#writes.then(() => this.#write(flushedLsn));
    return this.#writes;
  }

  async #write(flushedLsn: number): Promise<void> {
    if (flushedLsn === this.#flushedLsn) return;
    try {
      await writeProperties(this.#disk, WAL_POSITION_FILE, new Map([[FLUSHED_LSN, `${flushedLsn}`]]));
      this.#flushedLsn = flushedLsn;
    } catch (error) {
      const isShortage = error instanceof DiskError && !error.operation.startsWith('sync') && SHORTAGES.has(error.code);
      if (!isShortage) throw error;
    }
  }
}
