/**
 * `wal.dir` holds the WAL apart from its data directory, so either can be missing, foreign or old while the other is
 * right. Its `wal.properties` records the position of the data directory, and `wal-position.properties` the reverse.
 * Both are lower bounds, so a copy that travels back into `log.dirs` with the segments does no harm.
 */
import type { Disk } from '../../std/disk.ts';
import { toHex } from '../../std/hex.ts';
import { isWalFile, SEGMENT_SUFFIX } from '../../wal/segment-files.ts';
import { segmentOwners } from '../../wal/segment-owners.ts';
import { IdentityError } from './identity-error.ts';
import { readProperties, writeProperties } from './properties-file.ts';
import { isIgnored, META_FILE, type Store, type StoredIdentity, someNames, storedIdentity } from './store.ts';
import { directoryId } from './store-claim.ts';
import { isShortage, recordedLsn } from './wal-marker.ts';

/** `flotilla recover --without-wal` leaves this in the data directory, which may then start with a new WAL. */
export const PENDING_SALVAGE_FILE = 'salvage.pending';
/** Where the WAL is in a data directory, unless `wal.dir` is set. */
export const WAL_FOLDER = 'wal';
export const WAL_OWNER_FILE = 'wal.properties';

const KEY = { nodeId: 'node.id', directoryId: 'directory.id', session: 'session', lsn: 'recorded.lsn' } as const;
const PLACE = 'the WAL directory (wal.dir)';
const CORRUPT_REMEDY =
  'Move it aside, but only if log.dirs and wal.dir are the directories that this broker last ran with';

export type ReadableDisk = Pick<Disk, 'list' | 'sizeOf' | 'openFile'>;

/** Throws an {@link IdentityError} unless the two directories belong together or are both new. Writes nothing. */
export async function checkWalDirectory(data: ReadableDisk, wal: ReadableDisk): Promise<void> {
  const names = await wal.list('.');
  refuseForeignFiles(names);
  // Read before the data directory, which a running broker updates first.
  const owner = await readProperties(wal, WAL_OWNER_FILE, CORRUPT_REMEDY, PLACE);
  const writers = (await segmentOwners(wal)).map((storeId) => directoryId(toHex(storeId)));
  const owners = new Set(owner === undefined ? writers : [owner.get(KEY.directoryId) ?? '', ...writers]);
  const whose = owner === undefined ? 'a broker' : `broker ${owner.get(KEY.nodeId)}`;
  const store = await storedIdentity(data);
  if (store === undefined) {
    if (owners.size === 0) return;
    throw new IdentityError(
      `The data directory (log.dirs) has no ${META_FILE}, but ${PLACE} holds the WAL of ${whose}. Mount the volume of log.dirs, or correct the two properties: each broker needs its own wal.dir`,
      'replace',
    );
  }
  const own = directoryId(store.storeId);
  const foreign = [...owners].find((id) => id !== own);
  if (foreign !== undefined) {
    throw new IdentityError(
      `The WAL directory (wal.dir) holds the WAL of ${whose} with directory.id=${foreign}, but the data directory (log.dirs) has directory.id=${own}. Mount the right volumes, or correct the two properties: each broker needs its own wal.dir`,
    );
  }
  if (owner !== undefined) await refuseOlderData(data, store, owner);
  if ((await data.sizeOf(PENDING_SALVAGE_FILE)) !== undefined) return;
  if (store.isBound && !names.some(isSegment) && !(await data.list(WAL_FOLDER)).some(isSegment)) {
    throw new IdentityError(
      'The WAL directory (wal.dir) has no WAL, but the data directory (log.dirs) belongs to a cluster. Mount the volume of wal.dir. If you have changed wal.dir, bring the WAL there with flotilla storage move-wal',
      'salvage',
    );
  }
}

export function isSegment(name: string): boolean {
  return name.endsWith(SEGMENT_SUFFIX);
}

export function refuseForeignFiles(names: readonly string[]): void {
  if (names.includes(META_FILE)) {
    throw new IdentityError(
      `The WAL directory (wal.dir) has a ${META_FILE}, so it is a data directory. If log.dirs and wal.dir or their volumes are swapped, swap them back. Otherwise set wal.dir to a directory of its own`,
    );
  }
  const foreign = names.filter((name) => name !== WAL_OWNER_FILE && !isWalFile(name) && !isIgnored(name));
  if (foreign.length > 0) {
    throw new IdentityError(
      `The WAL directory (wal.dir) holds ${someNames(foreign)}, which is not part of a WAL. Set wal.dir to an empty directory, or to the one that has this broker's WAL`,
    );
  }
}

/** The WAL's checkpoints would name files that an older data directory lacks. */
async function refuseOlderData(
  data: ReadableDisk,
  { session }: StoredIdentity,
  owner: ReadonlyMap<string, string>,
): Promise<void> {
  const knownSession = Number(owner.get(KEY.session));
  const knownLsn = Number(owner.get(KEY.lsn));
  // `flotilla storage accept-snapshot` moves the position aside.
  const lsn = (await recordedLsn(data)) ?? knownLsn;
  if (session >= knownSession && lsn >= knownLsn) return;
  throw new IdentityError(
    `The data directory (log.dirs) is older than ${PLACE}: it is from start ${session} at WAL frame ${lsn}, but had reached start ${knownSession} at frame ${knownLsn}. Mount the current volume of log.dirs`,
    'replace',
  );
}

/** Keeps `wal.properties` current. */
export class WalOwnerFile {
  readonly #disk: Disk;
  readonly #store: Store;
  #lsn: number | undefined;
  #writes: Promise<void> = Promise.resolve();

  /** `disk` must not wait for space. */
  constructor(disk: Disk, store: Store) {
    this.#disk = disk;
    this.#store = store;
  }

  /** `lsn` must be durable in the data directory. A full volume keeps the earlier record. */
  record(lsn: number): Promise<void> {
    this.#writes = this.#writes.then(() => this.#write(lsn));
    return this.#writes;
  }

  async #write(lsn: number): Promise<void> {
    if (lsn === this.#lsn) return;
    const { brokerId, storeId, session } = this.#store;
    const properties = new Map<string, string>([
      [KEY.nodeId, `${brokerId}`],
      [KEY.directoryId, directoryId(storeId)],
      [KEY.session, `${session}`],
      [KEY.lsn, `${lsn}`],
    ]);
    try {
      await writeProperties(this.#disk, WAL_OWNER_FILE, properties);
      this.#lsn = lsn;
    } catch (error) {
      if (!isShortage(error)) throw error;
    }
  }
}
