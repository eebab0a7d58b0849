/**
 * The volume of `wal.dir`: what it may hold, and when it is full.
 *
 * Segments are preallocated and reused, so the volume needs free space only for what the WAL may still grow. The
 * threshold for records does not apply, and deleting records does not help.
 */
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import type { WalDiskFacts } from '../broker/metrics/metric-sources.ts';
import { RetryingDisk } from '../broker/replicas/retrying-disk.ts';
import { SpaceWatcher } from '../broker/replicas/space-watcher.ts';
import type { Store } from '../raft/identity/store.ts';
import { checkWalDirectory, WalOwnerFile } from '../raft/identity/wal-directory.ts';
import type { WalMarker } from '../raft/identity/wal-marker.ts';
import { sizeText } from '../std/size-text.ts';
import { SEGMENT_SUFFIX, UNFINISHED_SUFFIX } from '../wal/segment-files.ts';
import { usualSegmentBytes } from '../wal/segment-size.ts';
import { SEGMENTS_MIN, type Wal } from '../wal/wal.ts';
import type { BrokerMachine, WalDirectory } from './broker-machine.ts';
import { moveWal, WalRoomError } from './move-wal.ts';

/** Beyond its limit, the WAL needs this many segments to copy live entries and to release old segments. */
const SPARE_SEGMENTS = 2;

/** A busy volume may take this long for a small write, on top of `raft.disk.stall.limit.ms`. */
const DATA_WRITE_MS_MAX = 20_000;

export interface WalVolumeOptions {
  readonly config: BrokerConfig;
  readonly machine: BrokerMachine;
  readonly directory: WalDirectory;
  onSpaceChange(): void;
  fail(error: unknown): void;
}

export class WalVolume {
  /** Its writes wait for free space. */
  readonly disk: RetryingDisk;
  readonly space: SpaceWatcher;
  /** `wal.max.bytes`, or less on a small volume. Final after {@link start}. */
  bytesLimit: number;
  readonly #options: WalVolumeOptions;
  readonly #segmentBytes: number;
  #wal: Wal | undefined;
  #ownerFile: WalOwnerFile | undefined;
  #dataWriteSinceMs: number | undefined;

  constructor(options: WalVolumeOptions) {
    const { config, machine, directory, onSpaceChange, fail } = options;
    const { timers, log } = machine;
    this.#options = options;
    this.#segmentBytes = usualSegmentBytes(config['wal.segment.bytes']);
    this.bytesLimit = config['wal.max.bytes'];
    this.disk = new RetryingDisk(directory.disk, timers, log, 'The WAL volume (wal.dir)');
    this.space = new SpaceWatcher({
      disk: directory.disk,
      volume: 'wal',
      timers,
      log,
      freeMinBytes: config['disk.free.min.bytes'],
      neededBytes: () => this.#growthBytes(),
      reserveBytes: Math.min(config['disk.reserve.bytes'], SPARE_SEGMENTS * this.#segmentBytes),
      isWriteWaiting: () => this.disk.isWaiting || this.#wal?.isWaitingForSpace === true,
      intervalMs: config['disk.check.interval.ms'],
      onChange: onSpaceChange,
      onFailure: fail,
    });
  }

  get facts(): WalDiskFacts {
    const { freeBytes, totalBytes, refusesProduce } = this.space;
    const isTooSmall = this.bytesLimit < this.#options.config['wal.max.bytes'];
    return { freeBytes, totalBytes, refusesProduce, isTooSmall, isDataStalled: this.dataStallMs() > 0 };
  }

  /** Call before anything is written to either directory. Rejects if they do not belong together. */
  async start(): Promise<void> {
    const { machine, directory } = this.#options;
    await checkWalDirectory(machine.disk, directory.disk);
    await this.space.start();
    // Under load the WAL may grow to twice its limit.
    const fitting = Math.max(SEGMENTS_MIN, Math.floor(this.space.totalBytes / 2 / this.#segmentBytes));
    if (fitting >= Math.floor(this.bytesLimit / this.#segmentBytes)) return;
    this.bytesLimit = fitting * this.#segmentBytes;
    machine.log.warn(
      { event: 'wal-limit-lowered', bytesLimit: this.bytesLimit, totalBytes: this.space.totalBytes },
      `The volume of wal.dir is smaller than twice wal.max.bytes, so the WAL is limited to ${sizeText(this.bytesLimit)}`,
    );
  }

  /** Moves the WAL here if it is still in the data directory. `recordedLsn` is the position that is durable there. */
  async prepare(store: Store, recordedLsn: number): Promise<void> {
    const { machine, directory } = this.#options;
    const ownerFile = new WalOwnerFile(directory.disk, store);
    this.#ownerFile = ownerFile;
    if (!directory.isInDataDirectory) {
      const segments = await moveWal({
        data: machine.disk,
        wal: directory.disk,
        beforeCopy: (sizeBytes) => this.#requireRoom(sizeBytes),
        commit: () => ownerFile.record(recordedLsn),
      });
      if (segments > 0) machine.log.info({ event: 'wal-moved', segments }, 'Moved the WAL from log.dirs to wal.dir');
    }
    if (!(await directory.disk.list('.')).some((name) => name.endsWith(SEGMENT_SUFFIX))) await this.#requireRoom(0);
  }

  async opened(wal: Wal): Promise<void> {
    this.#wal = wal;
    await this.space.check({ makesReserve: false });
  }

  /** The data directory is written first, so that a crash in between does not make it look old. */
  async record(walMarker: WalMarker, flushedLsn: number): Promise<void> {
    this.#dataWriteSinceMs ??= this.#options.machine.clock.monotonicMs();
    await walMarker.record(flushedLsn);
    this.#dataWriteSinceMs = undefined;
    await this.#ownerFile?.record(walMarker.durableLsn);
  }

  /** A data volume that hangs delays no flush here, so the periodic write of {@link record} has to reveal it. */
  dataStallMs(): number {
    if (this.#dataWriteSinceMs === undefined) return 0;
    return Math.max(0, this.#options.machine.clock.monotonicMs() - this.#dataWriteSinceMs - DATA_WRITE_MS_MAX);
  }

  /** Unknown until the WAL is open. */
  #growthBytes(): number {
    if (this.#wal === undefined) return 0;
    const segments = Math.floor(this.bytesLimit / this.#segmentBytes) + SPARE_SEGMENTS;
    return Math.max(0, segments - this.#wal.stats.segments) * this.#segmentBytes;
  }

  /** Only a WAL that is new here is refused. One that is here already starts on a full volume. */
  async #requireRoom(walBytes: number): Promise<void> {
    const { disk } = this.#options.directory;
    let { freeBytes: roomBytes } = await disk.space();
    for (const name of await disk.list('.')) {
      if (name.endsWith(SEGMENT_SUFFIX) || name.endsWith(UNFINISHED_SUFFIX))
        roomBytes += (await disk.sizeOf(name)) ?? 0;
    }
    // One more segment covers the margin above which a volume that was full has space again.
    const spareBytes = (SPARE_SEGMENTS + 1) * this.#segmentBytes;
    const neededBytes = Math.max(walBytes, SEGMENTS_MIN * this.#segmentBytes) + spareBytes;
    if (roomBytes >= neededBytes) return;
    throw new WalRoomError(
      `The volume of wal.dir has ${sizeText(roomBytes)} free, but the WAL needs at least ${sizeText(neededBytes)}. Free space there, or use a volume of twice wal.max.bytes or more`,
    );
  }
}
