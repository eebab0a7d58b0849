/**
 * `wal-position.properties` records outside the WAL how far it was flushed, for this broker and, from heartbeats, for
 * each peer. A WAL that ends earlier has lost votes or acknowledged entries, and nothing inside it can show that. The
 * local position reveals a replaced WAL volume. Only peers can reveal a restored snapshot of the whole data directory,
 * because that rolls this file back too.
 */
import { type Disk, DiskError } from '../../std/disk.ts';
import type { LinkInfo } from '../transport.ts';
import { IdentityError } from './identity-error.ts';
import { readProperties, writeProperties } from './properties-file.ts';
import type { Store } from './store.ts';

export const WAL_POSITION_FILE = 'wal-position.properties';
const FLUSHED_LSN = 'flushed.lsn';
/** `peer.STORE_ID=SESSION LSN` */
const PEER_PREFIX = 'peer.';
const REMEDY = 'Move it aside, but only if the wal directory is the one that this broker last ran with';
/** The recorded position is only a lower bound, so a broker that is short of these skips the write. */
const SHORTAGES: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT', 'EMFILE', 'ENFILE']);

export function isShortage(error: unknown): boolean {
  return error instanceof DiskError && !error.operation.startsWith('sync') && SHORTAGES.has(error.code);
}

/** The position that a data directory has recorded, if any. */
export async function recordedLsn(disk: Pick<Disk, 'sizeOf' | 'openFile'>): Promise<number | undefined> {
  const properties = await readProperties(disk, WAL_POSITION_FILE, REMEDY);
  return properties && Number(properties.get(FLUSHED_LSN));
}

export function lostWal(how = 'is gone (the wal directory has no segment)'): IdentityError {
  return new IdentityError(
    `The data directory (log.dirs) belongs to a cluster but its write-ahead log ${how}, so its votes and acknowledgements are lost. If the WAL is on a separate volume, mount the right one and check wal.dir. If you have removed wal.dir, bring the WAL back with flotilla storage move-wal`,
    'salvage',
  );
}

type PeerStart = Pick<LinkInfo, 'storeId' | 'session' | 'openedLsn'>;

interface PeerPosition {
  readonly session: number;
  readonly flushedLsn: number;
}

export class WalMarker {
  /** Where this broker's WAL ended when it was opened. */
  openedLsn = 0;
  readonly #disk: Disk;
  #flushedLsn: number;
  readonly #peers = new Map<string, PeerPosition>();
  #hasPeerMoved = false;
  #writes: Promise<void> = Promise.resolve();

  private constructor(disk: Disk, flushedLsn: number) {
    this.#disk = disk;
    this.#flushedLsn = flushedLsn;
  }

  /** `disk` must not wait for space. */
  static async open(disk: Disk, store: Pick<Store, 'cluster'>): Promise<WalMarker> {
    // A store has neither voted nor acknowledged before it joins a cluster, and it flushes its WAL before it does.
    if (store.cluster === undefined) return new WalMarker(disk, 0);
    const properties = await readProperties(disk, WAL_POSITION_FILE, REMEDY);
    const walMarker = new WalMarker(disk, Number(properties?.get(FLUSHED_LSN) ?? 1));
    for (const [key, value] of properties ?? []) {
      if (!key.startsWith(PEER_PREFIX)) continue;
      const [session = 0, flushedLsn = 0] = value.split(' ').map(Number);
      walMarker.#peers.set(key.slice(PEER_PREFIX.length), { session, flushedLsn });
    }
    return walMarker;
  }

  /** The position that is durable in the data directory. */
  get durableLsn(): number {
    return this.#flushedLsn;
  }

  /** Throws an {@link IdentityError} if this broker's WAL, which ends at `lastLsn`, has lost flushed frames. */
  check(lastLsn: number): void {
    this.openedLsn = lastLsn;
    if (lastLsn >= this.#flushedLsn) return;
    if (lastLsn === 0) throw lostWal();
    throw lostWal(`is older than the rest (it ends at frame ${lastLsn}, and had reached frame ${this.#flushedLsn})`);
  }

  /** A peer has flushed its WAL up to `flushedLsn`. */
  heard({ storeId, session }: PeerStart, flushedLsn: number): void {
    if (flushedLsn <= (this.#peers.get(storeId)?.flushedLsn ?? 0)) return;
    this.#peers.set(storeId, { session, flushedLsn });
    this.#hasPeerMoved = true;
  }

  /** Why a peer must be refused: it started with less than an earlier start of its store had flushed. */
  refuseRollback({ storeId, session, openedLsn }: PeerStart): string | undefined {
    const known = this.#peers.get(storeId);
    if (known === undefined || openedLsn === undefined) return undefined;
    if (session <= known.session || openedLsn >= known.flushedLsn) return undefined;
    return `its write-ahead log ended at frame ${openedLsn} when it started, but had reached frame ${known.flushedLsn} before: the directory was restored from a snapshot, or its disk lost writes that were synced`;
  }

  /** Stores this broker's position and the known positions of its peers. */
  record(flushedLsn: number): Promise<void> {
    this.#writes = this.#writes.then(() => this.#write(flushedLsn));
    return this.#writes;
  }

  async #write(flushedLsn: number): Promise<void> {
    if (flushedLsn === this.#flushedLsn && !this.#hasPeerMoved) return;
    const properties = new Map([[FLUSHED_LSN, `${flushedLsn}`]]);
    for (const [storeId, peer] of this.#peers) {
      properties.set(PEER_PREFIX + storeId, `${peer.session} ${peer.flushedLsn}`);
    }
    this.#hasPeerMoved = false;
    try {
      await writeProperties(this.#disk, WAL_POSITION_FILE, properties);
      this.#flushedLsn = flushedLsn;
    } catch (error) {
      if (!isShortage(error)) throw error;
      this.#hasPeerMoved = true;
    }
  }
}
