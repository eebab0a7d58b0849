/**
 * The whole log of a partition for those who read it: what is on this broker and, before that, what may only be in the bucket, or in the backup that the partition was restored from. Nobody notices where a
 * record is, but for the time that it takes.
 *
 * Segments may leave this broker while they are read or searched. Whatever that leaves open is looked for in the bucket.
 */
import { ObjectStoreError } from '../../../std/object-store.ts';
import type { EpochTable } from '../log/epoch-table.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import type { LogRead, SegmentedLog } from '../log/segmented-log.ts';
import type { TimestampAndOffset } from '../timestamp-lookup.ts';
import { findByTimestamp, findMaxTimestamp } from '../timestamp-lookup.ts';
import type { BackupRecords } from './backup-records.ts';
import type { ColdLog, ColdReader } from './cold-reader.ts';
import type { TieredReplica } from './stored-parts.ts';
import { type StoredPart, storedParts, untieredParts } from './stored-parts.ts';
import type { HeldExtent } from './tier-state.ts';
import { type TieredExtent, type TieredPartition, tieredKey } from './tiered-extent.ts';

export interface TieredLogOptions extends TieredPartition {
  /** Undefined: this broker knows no bucket. */
  readonly cold?: ColdReader | undefined;
  /** Undefined: nothing was ever restored here. */
  readonly backups?: BackupRecords | undefined;
}

/** An extent and who reads it. */
interface ColdPlace {
  readonly reader: ColdReader;
  readonly log: ColdLog;
  readonly extent: TieredExtent;
}

interface ColdPart extends ColdPlace {
  /** The records before are elsewhere, or deleted. */
  readonly from: number;
}

export class TieredLog implements ColdLog {
  readonly topicId: string;
  readonly partition: number;
  readonly #replica: TieredReplica;
  readonly #cold: ColdReader | undefined;
  readonly #backups: BackupRecords | undefined;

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

  get extents(): readonly HeldExtent[] {
    return this.#replica.tier.extents;
  }

  /**
   * As {@link SegmentedLog.read}, for every offset of the log. Rejects with an ObjectStoreError, too, while the bucket can not be read. A bucket that hangs is waited for, so the caller needs a limit.
   */
  read(offset: number, maxBytes: number, atLeastOne: boolean): LogRead | Promise<LogRead | undefined> {
    const { log, tier } = this.#replica;
    if (offset < log.localStartOffset) return this.#readCold(offset, maxBytes, atLeastOne);
    const read = log.read(offset, maxBytes, atLeastOne);
    return tier.isNone || !(read instanceof Promise) ? read : this.#orCold(read, offset, maxBytes, atLeastOne);
  }

  /** Batches from the one that holds `offset` on as the bucket has them, wherever else they are; undefined if it has none or can not be read. */
  async readTiered(offset: number, maxBytes: number): Promise<Uint8Array | undefined> {
    const extent = this.#replica.tier.extentAt(offset);
    if (extent === undefined || this.#cold === undefined) return undefined;
    try {
      const read = await this.#cold.read(this, extent, offset, { maxBytes, atLeastOne: true });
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

  /** Those of {@link parts} that are not in the bucket. */
  untieredParts(): readonly StoredPart[] {
    return untieredParts(this.#replica, this.#backedUp);
  }

  /** Some replica may lack records that the partition was restored with. */
  get isBackupNeeded(): boolean {
    return this.#backedUp.length > 0;
  }

  get #backedUp(): readonly TieredExtent[] {
    const backup = this.#backups?.of(this);
    return backup === undefined || backup === 'unknown' ? [] : backup.extents;
  }

  /** Begins to fetch what {@link read} needs for this offset if it is not on this broker. False: it is. */
  prepare(offset: number): boolean {
    const { log } = this.#replica;
    if (offset < log.startOffset || offset >= log.localStartOffset) return false;
    try {
      const place = this.#placeOf(offset);
      place?.reader.prepare(place.log, place.extent, offset);
    } catch (error) {
      // The read says it.
      if (!(error instanceof ObjectStoreError)) throw error;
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
        throw new ObjectStoreError('unavailable', 'The records of the partition are still copied from its backup');
      }
      // The log start may have passed the record that gave the first extent its maximum.
      highestMs = from > extent.base ? await this.#highestIn(place, highestMs) : extent.maxTimestampMs;
    }
    return highestMs < 0 ? undefined : this.findByTimestamp(highestMs);
  }

  async #findCold(timestampMs: number): Promise<TimestampAndOffset | undefined> {
    await this.#lookIntoBackup();
    for (const { reader, log, extent, from } of this.#coldPlaces()) {
      if (extent.maxTimestampMs < timestampMs || extent.next <= this.#replica.log.startOffset) continue;
      const found = await reader.findByTimestamp(log, extent, from, timestampMs);
      if (found !== undefined) return found;
      // Without its object an extent has no such record either, but then a later one would be the wrong answer.
      if (from === extent.base) await this.#readCold(from, 0, false);
    }
    return undefined;
  }

  /** The highest timestamp of the records from `from` on, or `leastMs` if none has a higher one. */
  async #highestIn({ reader, log, extent, from }: ColdPart, leastMs: number): Promise<number> {
    let lowMs = leastMs;
    let highMs = extent.maxTimestampMs;
    // The last record has the highest one, as a rule.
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
      // Peers may have let go what would repair it.
      if (!(error instanceof PartitionDamageError) || offset >= this.#replica.tier.releasedOffset) throw error;
    }
    return this.#readCold(offset, maxBytes, atLeastOne);
  }

  async #readCold(offset: number, maxBytes: number, atLeastOne: boolean): Promise<LogRead | undefined> {
    const { log, tier } = this.#replica;
    if (offset < log.startOffset) return undefined;
    if (tier.extentAt(offset) === undefined) await this.#lookIntoBackup();
    const place = this.#placeOf(offset);
    if (place === undefined) {
      throw new PartitionDamageError(log.directory, `offset ${offset} is neither here nor in the bucket`);
    }
    const { reader, extent } = place;
    const read = await reader.read(place.log, extent, offset, { maxBytes, atLeastOne });
    const isGap = read !== undefined && read.sizeBytes === 0 && read.nextOffset > offset;
    if (isGap && read.nextOffset < log.endOffset) return this.read(read.nextOffset, maxBytes, atLeastOne);
    if (read !== undefined || offset < log.startOffset) return read;
    throw new PartitionDamageError(tieredKey(this, extent), 'the object is gone, although its records are needed');
  }

  /** Throws an ObjectStoreError if nobody here can read it now. */
  #placeOf(offset: number): ColdPlace | undefined {
    const tiered = this.#replica.tier.extentAt(offset);
    if (tiered !== undefined) return { reader: this.#reader(), log: this, extent: tiered };
    const backup = this.#backup();
    const extent = backup?.log.extents.find(({ base, next }) => base <= offset && offset < next);
    return backup && extent && { ...backup, extent };
  }

  /** All with records that are not on this broker. Throws as {@link #placeOf}. */
  #coldPlaces(): readonly ColdPart[] {
    const { log, tier } = this.#replica;
    const { startOffset, localStartOffset } = log;
    if (localStartOffset === startOffset) return [];
    const places: ColdPart[] = [];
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
      'Records are in the bucket, but remote.storage.url is not set at this broker',
    );
  }

  /** Who reads the first records of a restored partition waits for that, and gets them. */
  async #lookIntoBackup(): Promise<void> {
    if (this.#backups?.of(this) === 'unknown') await this.#backups.look(this);
  }

  #backup(): Omit<ColdPlace, 'extent'> | undefined {
    const backup = this.#backups?.of(this);
    if (backup === 'unknown') {
      throw new ObjectStoreError('unavailable', 'This broker does not know yet where the backup has the records');
    }
    const { topicId, partition, epochs, gapsTo } = this;
    return backup && { reader: backup.reader, log: { topicId, partition, epochs, gapsTo, extents: backup.extents } };
  }
}
