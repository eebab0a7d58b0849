/**
 * Repairs corrupt partition files from other replicas or tiered storage, while the replica stays in its Raft group.
 *
 * This is safe because partition files hold only committed batches, which are identical on every replica. A repair does
 * not touch the Raft log, term or vote, and discards nothing before its replacement has arrived. So replicas that are
 * corrupt at different positions can repair each other. A repair torn by a crash is detected again.
 */
import type { RaftGroup, RaftGroups } from '../../../raft/raft-group.ts';
import type { BrokerId, GroupId } from '../../../std/brands.ts';
import type { Log } from '../../../std/log.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { rebuildSegment } from '../compaction/rebuild-segment.ts';
import { withLostRows } from '../kept/lost-rows.ts';
import type { LogSegment } from '../log/log-segment.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import type { PartitionResources } from '../log/partition-resources.ts';
import { type BatchStart, batchFlaw, findBatch } from '../log/segment-reader.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import { BATCH_HEADER_BYTES, storedNextOffset, storedSizeBytes } from '../log/stored-batch.ts';
import type { ScrubPeers } from './scrub-peers.ts';
import { type SegmentFlaw, SegmentScan } from './segment-scan.ts';

/** Bytes per request to a peer. */
const REPAIR_BYTES = 512 * 1024;
/** Attempts per position and walk, in case the disk does not keep what is written. */
const REPAIRS_OF_A_PLACE_MAX = 2;

/** One replica of a partition on this broker. */
export interface ScrubTarget {
  readonly group: Pick<RaftGroup, 'groupId' | 'replicaId' | 'role' | 'membership'>;
  /** Topic and partition, for messages. */
  readonly name: string;
  readonly log: SegmentedLog;
  /** Verifies the last checkpoint's state file, if any. Returns the problem, or undefined. */
  stateFlaw(): Promise<string | undefined>;
  compactedTo?(): number;
  /** Reads from tiered storage, starting at the batch containing `offset`. Undefined if absent or unavailable. */
  readTiered?(offset: number, maxBytes: number): Promise<Uint8Array | undefined>;
}

export interface RepairMetrics {
  /** The number of corrupt positions. */
  damageFound: number;
  bytesRepaired: number;
  /** How often a corrupt replica was fully repaired. */
  replicasRepaired: number;
}

export interface RepairOptions {
  readonly brokerId: BrokerId;
  readonly raft: Pick<RaftGroups, 'isBrokerLive'>;
  readonly peers: ScrubPeers;
  readonly resources: Pick<
    PartitionResources,
    'disk' | 'files' | 'indexes' | 'kept' | 'readPages' | 'catchUpFreeBytesMin'
  >;
  readonly log: Log;
  readonly isStopped: () => boolean;
  /** The size of a walk's reads. */
  readonly windowBytes: number;
}

export interface Walk {
  /** Everything up to the limit is intact now. */
  readonly isWhole: boolean;
  /** The offset after the last visited batch. */
  readonly nextOffset: number;
}

/** A replica's corrupt positions since the last {@link PartitionRepair.takeTally}. */
export interface Tally {
  found: number;
  repaired: number;
}

interface DamagedSegment {
  readonly target: ScrubTarget;
  readonly segment: LogSegment;
}

export class PartitionRepair {
  readonly metrics: RepairMetrics = { damageFound: 0, bytesRepaired: 0, replicasRepaired: 0 };
  readonly #options: RepairOptions;
  /** Segments that still need repair, by path. */
  readonly #damaged = new Map<string, DamagedSegment>();
  readonly #tallies = new Map<GroupId, Tally>();

  constructor(options: RepairOptions) {
    this.#options = options;
  }

  get damaged(): readonly DamagedSegment[] {
    for (const [path, { target, segment }] of this.#damaged) {
      if (segment.isDropped || target.log.isClosed) this.#damaged.delete(path);
    }
    return [...this.#damaged.values()];
  }

  get damagedReplicas(): number {
    return new Set(this.damaged.map(({ target }) => target)).size;
  }

  isDamaged(target: ScrubTarget): boolean {
    return this.damaged.some((damaged) => damaged.target === target);
  }

  /** Like {@link walk}, but skips records below the common start offset, which are not needed and peers may lack. */
  async walkKept(
    target: ScrubTarget,
    segment: LogSegment,
    visit: (bytes: Uint8Array) => Promise<void> | void,
    fromOffset = 0,
  ): Promise<Walk> {
    const offset = Math.max(fromOffset, target.log.commonStartOffset);
    const { resources } = this.#options;
    return withLostRows(resources.kept, fromOffset <= segment.baseOffset ? segment.holes : undefined, async () =>
      this.walk(target, segment, visit, await startAt(resources, segment, offset)),
    );
  }

  /**
   * Visits the batches from `start` to `toOffset` and repairs corruption. Not whole if that fails or is stopped. The
   * bytes are valid only during their visit.
   */
  async walk(
    target: ScrubTarget,
    segment: LogSegment,
    visit: (bytes: Uint8Array) => Promise<void> | void,
    start?: BatchStart,
    toOffset?: number,
  ): Promise<Walk> {
    const { resources, isStopped, windowBytes } = this.#options;
    const { disk, kept, readPages } = resources;
    const scan = new SegmentScan(
      { disk, kept, readPages, windowBytes },
      segment,
      () => target.log.epochs,
      start,
      toOffset,
    );
    let found = 0;
    let place = { position: -1, times: 0 };
    /** The end of the last repair. Corruption that continues there is not counted again. */
    let repairedTo = -1;
    const isAll = toOffset === undefined;
    const wasDamaged = this.#damaged.has(segment.logPath);
    const ended = (isWhole: boolean): Walk => ({ isWhole, nextOffset: scan.offset });
    try {
      for (;;) {
        const step = await scan.next();
        if (isStopped() || target.log.isClosed || segment.isDropped) return ended(false);
        if (step.kind === 'run') await visit(step.bytes);
        else if (step.kind === 'end') {
          // Previously found corruption may lie outside a partial walk.
          if (isAll || (found > 0 && !wasDamaged)) this.#isIntact(target, segment, found);
          return ended(true);
        } else {
          place = { position: step.position, times: step.position === place.position ? place.times + 1 : 0 };
          const isNew = place.times === 0 && step.position !== repairedTo;
          if (isNew) {
            found++;
            this.#found(target, segment, step);
          }
          // The earlier part of the file is gone too, so the repair needs a walk from the start.
          if (step.isFileMissing && step.position > 0) return ended(false);
          const repairedBytes = place.times < REPAIRS_OF_A_PLACE_MAX ? await this.#repair(target, segment, step) : 0;
          if (repairedBytes === 0) return ended(false);
          if (isNew) this.#tally(target).repaired++;
          repairedTo = step.position + repairedBytes;
        }
      }
    } finally {
      await scan.close();
    }
  }

  /** Overwrites `range` with the batches of `source`. Returns false if they cannot be replaced in place. */
  async restore(target: ScrubTarget, range: OffsetRange, source: BrokerId): Promise<boolean> {
    const { log, group } = target;
    const { resources, peers } = this.#options;
    await log.writeOutNow();
    for (let offset = range.from; offset < range.to;) {
      if (log.isClosed || offset < log.localStartOffset || offset >= log.endOffset) return false;
      const segment = log.segmentOf(offset);
      const own = await findBatch(resources, segment, offset);
      const bytes = await peers.read(source, group.groupId, offset, REPAIR_BYTES);
      if (own === undefined || own.baseOffset !== offset || bytes === undefined) return false;
      const left = segment.writtenBytes - own.position;
      const { end, nextOffset } = intact(bytes, offset, log, left, Math.min(range.to, segment.nextOffset));
      const next = nextOffset < segment.nextOffset ? await findBatch(resources, segment, nextOffset) : undefined;
      const nextPosition = nextOffset < segment.nextOffset ? next?.position : segment.sizeBytes;
      // A different size would shift the rest of the file.
      if (end === 0 || nextPosition !== own.position + end) return false;
      if (!(await log.patch(segment, own.position, bytes.subarray(0, end)))) return false;
      this.metrics.bytesRepaired += end;
      offset = nextOffset;
    }
    this.metrics.replicasRepaired++;
    return true;
  }

  /** Returns and resets a replica's counts, which include corruption found by reads. */
  takeTally({ group }: ScrubTarget): Tally {
    const tally = this.#tallies.get(group.groupId) ?? { found: 0, repaired: 0 };
    this.#tallies.delete(group.groupId);
    return tally;
  }

  #tally({ group }: ScrubTarget): Tally {
    let tally = this.#tallies.get(group.groupId);
    if (tally === undefined) {
      tally = { found: 0, repaired: 0 };
      this.#tallies.set(group.groupId, tally);
    }
    return tally;
  }

  #found(target: ScrubTarget, segment: LogSegment, { offset, position, flaw }: SegmentFlaw): void {
    this.metrics.damageFound++;
    this.#tally(target).found++;
    if (this.#damaged.has(segment.logPath)) return;
    this.#damaged.set(segment.logPath, { target, segment });
    const { groupId, replicaId } = target.group;
    this.#options.log.error(
      { event: 'partition-file-damaged', groupId, replicaId, path: segment.logPath, offset, position, flaw },
      'A partition file is corrupt; the affected batches are not served until they are repaired from another replica',
    );
  }

  #isIntact(target: ScrubTarget, segment: LogSegment, places: number): void {
    if (!this.#damaged.delete(segment.logPath)) return;
    if (!this.isDamaged(target)) this.metrics.replicasRepaired++;
    const { groupId, replicaId } = target.group;
    this.#options.log.info(
      { event: 'partition-file-repaired', groupId, replicaId, path: segment.logPath, places },
      'Repaired a corrupt partition file',
    );
  }

  /** Overwrites the corrupt batch and those after it from a peer or tiered storage. Returns the bytes written. */
  async #repair(target: ScrubTarget, segment: LogSegment, flaw: SegmentFlaw): Promise<number> {
    const { log, group } = target;
    const { peers } = this.#options;
    // Compacted batches may have different sizes on other replicas.
    if (segment.gapsTo > 0) return this.#rebuild(target, segment);
    const sources = this.#sources(target).map(
      (broker) => () => peers.read(broker, group.groupId, flaw.offset, REPAIR_BYTES),
    );
    // Fall back to tiered storage, because peers may have deleted their local copies.
    for (const read of [...sources, () => target.readTiered?.(flaw.offset, REPAIR_BYTES)]) {
      const bytes = await read();
      if (bytes === undefined) continue;
      const { end } = intact(bytes, flaw.offset, log, segment.writtenBytes - flaw.position, segment.nextOffset);
      if (end === 0) continue;
      if (!(await log.patch(segment, flaw.position, bytes.subarray(0, end)))) return 0;
      this.metrics.bytesRepaired += end;
      return end;
    }
    // The peers may have compacted this range already.
    return flaw.offset < log.gapsTo ? this.#rebuild(target, segment) : 0;
  }

  /** Returns 0 to end the walk, because the segment is replaced rather than patched. */
  async #rebuild(target: ScrubTarget, segment: LogSegment): Promise<0> {
    const { log, group } = target;
    const { peers, resources } = this.#options;
    const compactedTo = target.compactedTo?.() ?? 0;
    for (const broker of this.#sources(target)) {
      const sizeBytes = await rebuildSegment(log, segment, async (offset) => {
        const bytes = await peers.readCompacted(broker, group.groupId, { offset, maxBytes: REPAIR_BYTES, compactedTo });
        const { freeBytes } = await resources.disk.space();
        return freeBytes - (bytes?.length ?? 0) >= resources.catchUpFreeBytesMin ? bytes : undefined;
      });
      if (sizeBytes === undefined) continue;
      this.metrics.bytesRepaired += sizeBytes;
      this.#tally(target).repaired++;
      this.#isIntact(target, segment, 1);
      break;
    }
    return 0;
  }

  #sources({ group }: ScrubTarget): BrokerId[] {
    return otherBrokers(group, this.#options.brokerId).filter((broker) => this.#options.raft.isBrokerLive(broker));
  }
}

/** Brokers with another replica of the group, voters first. */
export function otherBrokers(group: Pick<RaftGroup, 'membership'>, own: BrokerId): BrokerId[] {
  const { voters, votersOutgoing, learners } = group.membership;
  const brokers = new Set([...voters, ...votersOutgoing, ...learners].map(({ brokerId }) => brokerId));
  brokers.delete(own);
  return [...brokers];
}

/** The usable prefix of a peer's response: intact batches from `offset`, within `bytesMax` and `toOffset`. */
function intact(
  bytes: Uint8Array,
  offset: number,
  log: SegmentedLog,
  bytesMax: number,
  toOffset: number,
): { readonly end: number; readonly nextOffset: number } {
  let end = 0;
  let nextOffset = offset;
  while (nextOffset < toOffset && end + BATCH_HEADER_BYTES <= bytes.length) {
    if (batchFlaw(bytes, end, { offset: nextOffset, gapsTo: 0 }, log.epochs) !== undefined) break;
    const sizeBytes = storedSizeBytes(bytes, end);
    if (end + sizeBytes > bytesMax || storedNextOffset(bytes, end) > toOffset) break;
    nextOffset = storedNextOffset(bytes, end);
    end += sizeBytes;
  }
  return { end, nextOffset };
}

/** The batch that has `offset`. Undefined means the whole segment, also if corruption hides the batch. */
async function startAt(
  resources: Pick<PartitionResources, 'files' | 'indexes' | 'kept'>,
  segment: LogSegment,
  offset: number,
): Promise<BatchStart | undefined> {
  if (segment.baseOffset >= offset || offset >= segment.nextOffset) return undefined;
  try {
    return await findBatch(resources, segment, offset);
  } catch (error) {
    if (error instanceof PartitionDamageError) return undefined;
    throw error;
  }
}
