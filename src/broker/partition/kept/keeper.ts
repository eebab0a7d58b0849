/** Tells the WAL when to keep a segment, and gives it the file. */
import { IdentityError } from '../../../raft/identity/identity-error.ts';
import type { DiskFile, OpenOptions } from '../../../std/disk.ts';
import type { Clock } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { WalLoad } from '../../../std/wal-load.ts';
import { KEPT_DIRECTORY, type KeptFiles, keptIdOf, patternOf } from './kept-files.ts';

/** For the segments that are begun or prepared, for their reserve, and for what is written between two checks. */
const ROOM_SEGMENTS = 4;

export interface KeeperOptions {
  readonly files: KeptFiles;
  readonly clock: Clock;
  readonly log: Log;
  /** The number of this start of the broker. */
  readonly session: number;
  readonly segmentBytes: number;
  /** disk.free.min.bytes */
  readonly freeMinBytes: number;
  freeBytes(): number;
}

export class Keeper {
  readonly files: KeptFiles;
  readonly segmentBytes: number;
  /** Whether the feature level and the properties allow kept segments. */
  isAllowed: () => boolean = () => false;
  readonly #options: KeeperOptions;
  #created = 0;
  #createdMs: number;

  constructor(options: KeeperOptions) {
    this.#options = options;
    this.files = options.files;
    this.segmentBytes = options.segmentBytes;
    this.#createdMs = options.clock.monotonicMs();
  }

  get entryBytesMin(): number {
    return this.files.settings.entryBytesMin;
  }

  /** The free space beyond what keeping needs. It is negative if the disk is too full for that. */
  get spareBytes(): number {
    const { freeBytes, freeMinBytes, segmentBytes } = this.#options;
    return freeBytes() - 1.5 * freeMinBytes - ROOM_SEGMENTS * segmentBytes;
  }

  /** The number of the start can repeat, if the files come from a later snapshot than meta.properties. */
  get #nextId(): number {
    return Math.max(keptIdOf(this.#options.session, 0), this.files.lastLoadedId) + this.#created + 1;
  }

  get isIdle(): boolean {
    return this.#options.clock.monotonicMs() - this.#createdMs >= this.files.settings.idleMs;
  }

  isWanted(load: WalLoad): boolean {
    const hasId = Number.isSafeInteger(this.#nextId);
    return hasId && this.isAllowed() && this.spareBytes > 0 && this.files.settings.isHeavy(load);
  }

  async create(sizeBytes: number): Promise<number | undefined> {
    const { clock, log } = this.#options;
    if (this.#created === 0 || this.isIdle)
      log.info(
        { event: 'wal-kept' },
        `The load is heavy, so large batches are written once and stay in ${KEPT_DIRECTORY}`,
      );
    const id = this.#nextId;
    this.#created++;
    this.#createdMs = clock.monotonicMs();
    return (await this.files.create(id, sizeBytes, clock.wallMs())) ? id : undefined;
  }

  open(id: number, options: OpenOptions): Promise<DiskFile | undefined> {
    return this.files.open(id, options);
  }

  release(id: number): void {
    this.files.release(id);
  }

  /** The replicas can repair the loss of one file in the middle. Any other would cost the data directory for good. */
  checkMissing(id: number, isLast: boolean): void {
    if (!isLast && this.files.byId.size > 0) return;
    throw new IdentityError(
      `The WAL needs ${patternOf(id)} in the data directory (log.dirs), but that file is missing. If you have copied or moved the directory, bring the whole folder ${KEPT_DIRECTORY} too`,
      'replace',
    );
  }
}
