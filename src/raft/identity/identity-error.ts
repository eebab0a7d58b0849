/**
 * What an operator can do if nothing in the message helps. `replace` gives up the broker's data, `salvage` also offers
 * to keep the partition files of a lost WAL, and `choose-wal` keeps the newer of two WALs.
 */
export type LastResort = 'replace' | 'salvage' | 'choose-wal';

/** A problem with a broker's directories. The process adds their paths to the message, and explains the last resort. */
export class DirectoryError extends Error {
  override name = 'DirectoryError';
  readonly lastResort: LastResort | undefined;

  constructor(message: string | undefined, lastResort?: LastResort) {
    super(message);
    this.lastResort = lastResort;
  }
}

/** Why a broker must not start on this data directory, or with these settings. */
export class IdentityError extends DirectoryError {
  override name = 'IdentityError';
}
