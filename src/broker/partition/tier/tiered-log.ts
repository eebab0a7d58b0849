/**
 * Reads a partition's whole log: local segments, tiered storage, and the backup that it was restored from. If a segment
 * is released during a read or search, the operation falls back to the bucket.
 */

import { rangeAt } from '../../../std/extent-bounds.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import type { PageOwner } from '../../../std/page-owner.ts';
import type { EpochTable } from '../log/epoch-table.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import type { LogRead, SegmentedLog } from '../log/segmented-log.ts';
import type { TimestampAndOffset } from '../timestamp-lookup.ts';
import { findByTimestamp, findMaxTimestamp } from '../timestamp-lookup.ts';
import type { BackupRecords } from './backup-records.ts';
import { type ColdPart, type ColdPlace, extentParts, ListWindows, withExtents } from './cold-places.ts';
import type { ColdLog, ColdReader, ColdWaiter } from './cold-reader.ts';
import type { TieredReplica } from './stored-parts.ts';
import { type StoredPart, storedParts, untieredParts } from './stored-parts.ts';
import { type TierEntry, type TieredPartition, tieredKey } from './tiered-extent.ts';

export interface TieredLogOptions extends TieredPartition {
  /** Undefined if this broker has no object store. */
  readonly cold?: ColdReader | undefined;
  readonly backups?: BackupRecords | undefined;
}

export class TieredLog implements ColdLog {
  readonly topicId: string;
  readonly partition: number;
  readonly #replica: TieredReplica;
  readonly #cold: ColdReader | undefined;
  readonly #backups: BackupRecords | undefined;
  readonly #windows = new ListWindows();

  constructor(replica: TieredReplica, { topicId, partition, cold, backups }: TieredLogOptions) {
    this.#replica = replica;
    this.topicId = topicId;
    this.partition = partition;
    this.#cold = cold;
    this.#backups = backups;
  }

  get epochs(): EpochTable {
    return this.#replica.log.epochs;
  }

  get gapsTo(): number {
    return this.#replica.log.gapsTo;
  }

  get extents(): readonly TierEntry[] {
    return this.#replica.tier.extents;
  }

  /** Like {@link SegmentedLog.read}, for any offset. May reject with an ObjectStoreError, or hang: set a timeout. */
  read(
    offset: number,
    maxBytes: number,
    atLeastOne: boolean,
    owner?: PageOwner,
  ): LogRead | Promise<LogRead | undefined> {
    const { log, tier } = this.#replica;
    if (offset < log.localStartOffset) return this.#readCold(offset, maxBytes, atLeastOne);
    const read = log.read(offset, maxBytes, atLeastOne, owner);
    return tier.isNone || !(read instanceof Promise) ? read : this.#orCold(read, offset, maxBytes, atLeastOne);
  }

  /** Like {@link read} for one batch, where the caller will not read on. */
  lookUp(offset: number): LogRead | Promise<LogRead | undefined> {
    return offset < this.#replica.log.localStartOffset
      ? this.#readCold(offset, 1, true, 'lookUp')
      : this.read(offset, 1, true);
  }

  /** Reads from tiered storage even if there is a local copy. Undefined if absent or unreadable. */
  async readTiered(offset: number, maxBytes: number): Promise<Uint8Array | undefined> {
    const extent = this.#replica.tier.extentAt(offset);
    if (extent === undefined || this.#cold === undefined) return undefined;
    try {
      const place = await this.#windows.find({ reader: this.#cold, log: this, extent }, offset);
      const read = await this.#cold.read(place.log, place.extent, offset, { maxBytes, atLeastOne: true });
      return read && Buffer.concat(read.pieces);
    } catch (error) {
      if (error instanceof ObjectStoreError || error instanceof PartitionDamageError) return undefined;
      throw error;
    }
  }

  /** Oldest first, each byte once. */
  parts(): readonly StoredPart[] {
    return storedParts(this.#replica, this.#backedUp);
  }

  untieredParts(): readonly StoredPart[] {
    return untieredParts(this.#replica, this.#backedUp);
  }

  /** Some replica may lack records that the partition was restored with. */
  get isBackupNeeded(): boolean {
    return this.#backedUp.length > 0;
  }

  get #backedUp(): readonly TierEntry[] {
    const backup = this.#backups?.of(this);
    return backup === undefined || backup === 'unknown' ? [] : backup.extents;
  }

  /** Prefetches the data for a {@link read} at this offset. Returns false if no remote read is needed. */
  prepare(offset: number, waiter?: ColdWaiter): boolean {
    const { log } = this.#replica;
    if (offset < log.startOffset || offset >= log.localStartOffset) return false;
    try {
      const place = this.#placeOf(offset);
      if (place === undefined) waiter?.ready();
      else if (place.extent.isList) {
        this.#windows.find(place, offset).then(
          ({ reader, log, extent }) => reader.prepare(log, extent, offset, waiter),
          () => waiter?.ready(),
        );
      } else place.reader.prepare(place.log, place.extent, offset, waiter);
    } catch (error) {
      // The read itself will report the error.
      if (!(error instanceof ObjectStoreError)) throw error;
      waiter?.ready();
    }
    return true;
  }

  /** As {@link SegmentedLog.bytesAvailable}. */
  bytesAvailable(offset: number, maxBytes: number): number {
    const { log } = this.#replica;
    return offset < log.localStartOffset ? maxBytes : log.bytesAvailable(offset, maxBytes);
  }

  /** First record, in the order of offsets, with a timestamp ≥ `timestampMs`. Rejects as {@link read}. */
  async findByTimestamp(timestampMs: number): Promise<TimestampAndOffset | undefined> {
    for (;;) {
      const { releasedOffset } = this.#replica.tier;
      const cold = await this.#findCold(timestampMs);
      if (cold !== undefined) return cold;
      const found = await findByTimestamp(this.#replica.log, timestampMs);
      if (this.#replica.tier.releasedOffset === releasedOffset) return found;
    }
  }

  /** First of the records with the highest timestamp. Rejects as {@link read}. */
  async findMaxTimestamp(): Promise<TimestampAndOffset | undefined> {
    await this.#lookIntoBackup();
    const local = await findMaxTimestamp(this.#replica.log);
    let highestMs = local?.timestampMs ?? -1;
    const places = this.#coldPlaces();
    if (places.length === 0) return local;
    for (const place of places) {
      const { extent, from } = place;
      if (extent.maxTimestampMs <= highestMs) continue;
      // A backup does not know the timestamps of its records.
      if (place.log !== this) {
        throw new ObjectStoreError('unavailable', "The partition's records are still being copied from its backup");
      }
      // The log start may have passed the record that gave the first extent its maximum.
      if (from === extent.base) highestMs = extent.maxTimestampMs;
      for await (const part of extentParts([place], ({ maxTimestampMs }) => maxTimestampMs > highestMs)) {
        highestMs = part.from > part.extent.base ? await this.#highestIn(part, highestMs) : part.extent.maxTimestampMs;
      }
    }
    return highestMs < 0 ? undefined : this.findByTimestamp(highestMs);
  }

  async #findCold(timestampMs: number): Promise<TimestampAndOffset | undefined> {
    await this.#lookIntoBackup();
    const { localStartOffset } = this.#replica.log;
    const mayMatch = ({ maxTimestampMs, base, next }: TierEntry): boolean =>
      maxTimestampMs >= timestampMs && next > this.#replica.log.startOffset && base < localStartOffset;
    for await (const { reader, log, extent, from } of extentParts(this.#coldPlaces(), mayMatch)) {
      const found = await reader.findByTimestamp(log, extent, from, timestampMs);
      if (found !== undefined) return found;
      // A missing object also finds nothing. This read throws in that case, so that no later record is returned.
      if (from === extent.base) await this.#readCold(from, 0, false);
    }
    return undefined;
  }

  /** The highest timestamp of the records from `from` on, or `leastMs` if none has a higher one. */
  async #highestIn({ reader, log, extent, from }: ColdPart, leastMs: number): Promise<number> {
    let lowMs = leastMs;
    let highMs = extent.maxTimestampMs;
    // Binary search. Try the extent's maximum first, because the last record usually has it.
    for (let askedMs = highMs; lowMs < highMs; askedMs = Math.ceil((lowMs + highMs) / 2)) {
      const found = await reader.findByTimestamp(log, extent, from, askedMs);
      if (found === undefined) highMs = askedMs - 1;
      else lowMs = Math.max(askedMs, found.timestampMs);
    }
    return lowMs;
  }

  async #orCold(
    read: Promise<LogRead | undefined>,
    offset: number,
    maxBytes: number,
    atLeastOne: boolean,
  ): Promise<LogRead | undefined> {
    try {
      const result = await read;
      if (result !== undefined || offset >= this.#replica.log.localStartOffset) return result;
    } catch (error) {
      // Read corrupt released records from the bucket, because peers may have no copy for a repair.
      if (!(error instanceof PartitionDamageError) || offset >= this.#replica.tier.releasedOffset) throw error;
    }
    return this.#readCold(offset, maxBytes, atLeastOne);
  }

  async #readCold(
    offset: number,
    maxBytes: number,
    atLeastOne: boolean,
    purpose: 'read' | 'lookUp' = 'read',
  ): Promise<LogRead | undefined> {
    const { log, tier } = this.#replica;
    if (offset < log.startOffset) return undefined;
    if (tier.extentAt(offset) === undefined) await this.#lookIntoBackup();
    const place = this.#placeOf(offset);
    if (place === undefined) {
      throw new PartitionDamageError(log.directory, `offset ${offset} is neither on disk nor in the bucket`);
    }
    const { reader, log: neighbors, extent } = await this.#windows.find(place, offset);
    const read = await reader.read(neighbors, extent, offset, { maxBytes, atLeastOne, isLookup: purpose === 'lookUp' });
    const isGap = read !== undefined && read.sizeBytes === 0 && read.nextOffset > offset;
    if (isGap && read.nextOffset < log.endOffset) return this.read(read.nextOffset, maxBytes, atLeastOne);
    if (read !== undefined || offset < log.startOffset) return read;
    throw new PartitionDamageError(tieredKey(this, extent), 'the object is missing, but its records have not expired');
  }

  /** Throws an ObjectStoreError if no reader is available. */
  #placeOf(offset: number): ColdPlace<TierEntry> | undefined {
    const tiered = this.#replica.tier.extentAt(offset);
    if (tiered !== undefined) return { reader: this.#reader(), log: this, extent: tiered };
    const backup = this.#backup();
    const extent = backup && rangeAt(backup.log.extents, offset);
    return backup && extent && { ...backup, extent };
  }

  /** All extents with records that are not local. Throws like {@link #placeOf}. */
  #coldPlaces(): readonly ColdPart<TierEntry>[] {
    const { log, tier } = this.#replica;
    const { startOffset, localStartOffset } = log;
    if (localStartOffset === startOffset) return [];
    const places: ColdPart<TierEntry>[] = [];
    let from = startOffset;
    const add = (place: Omit<ColdPlace, 'extent'>): void => {
      for (const extent of place.log.extents) {
        if (extent.next <= from) continue;
        if (Math.max(extent.base, from) >= localStartOffset) return;
        places.push({ ...place, extent, from: Math.max(extent.base, from) });
        from = extent.next;
      }
    };
    if (tier.extents.length > 0) add({ reader: this.#reader(), log: this });
    const backup = from < localStartOffset ? this.#backup() : undefined;
    if (backup !== undefined) add(backup);
    return places;
  }

  #reader(): ColdReader {
    if (this.#cold !== undefined) return this.#cold;
    throw new ObjectStoreError(
      'refused',
      'Records are in the bucket, but remote.storage.url is not set on this broker',
    );
  }

  /** Makes the first reads of a restored partition wait for the backup lookup instead of failing. */
  async #lookIntoBackup(): Promise<void> {
    if (this.#backups?.of(this) === 'unknown') await this.#backups.look(this);
  }

  #backup(): Omit<ColdPlace, 'extent'> | undefined {
    const backup = this.#backups?.of(this);
    if (backup === 'unknown') {
      throw new ObjectStoreError('unavailable', 'This broker has not yet located the records in the backup');
    }
    return backup && { reader: backup.reader, log: withExtents(this, backup.extents) };
  }
}
