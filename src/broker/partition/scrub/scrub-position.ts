/**
 * How far the current pass has checked each replica. A pass can take days, so a long one saves its position, and
 * resumes there after a restart. The file exists only until the pass ends. If it is corrupt, the pass starts over.
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { type ReplicaId, replicaId } from '../../../std/brands.ts';
import { crc32c } from '../../../std/crc32c.ts';
import { type Disk, ifThereIsSpace } from '../../../std/disk.ts';
import type { Clock } from '../../../std/environment.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import { replaceFile } from '../../../std/replace-file.ts';
import type { ScrubTarget } from './partition-repair.ts';

export const SCRUB_POSITION_FILE = 'scrub-position';
const VERSION = 0;
const CHECKSUM_BYTES = 4;
/** The offset of a finished replica. Its new records belong to the next pass, or restarts could keep this one going. */
export const FINISHED = Number.MAX_SAFE_INTEGER;

export class ScrubPosition {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #offsets = new Map<ReplicaId, number>();
  /** The latest unbroken range that each replica has checked for its leader. */
  readonly #compared = new Map<ReplicaId, OffsetRange>();
  #completedMs: number;
  #hasFile = false;

  constructor(disk: Disk, clock: Clock) {
    this.#disk = disk;
    this.#clock = clock;
    this.#completedMs = clock.monotonicMs();
  }

  /** The broker's running time since the last complete pass. */
  get ageMs(): number {
    return this.#clock.monotonicMs() - this.#completedMs;
  }

  /** Everything before this offset has been checked. */
  offsetOf({ group }: ScrubTarget): number {
    return this.#offsets.get(group.replicaId) ?? 0;
  }

  advance(target: ScrubTarget, to: number): void {
    const id = target.group.replicaId;
    const offset = Math.max(to, this.offsetOf(target));
    const compared = this.#compared.get(id);
    const isJoined = compared !== undefined && compared.from <= Math.max(offset, target.log.commonStartOffset);
    this.#offsets.set(id, isJoined ? Math.max(offset, compared.to) : offset);
  }

  /** The range counts once everything before it is checked. The leader skips compacted segments, and can change. */
  noteCompared(target: ScrubTarget, { from, to }: OffsetRange): void {
    const last = this.#compared.get(target.group.replicaId);
    this.#compared.set(target.group.replicaId, { from: last?.to === from ? last.from : from, to });
    this.advance(target, 0);
  }

  async load(): Promise<void> {
    const sizeBytes = await this.#disk.sizeOf(SCRUB_POSITION_FILE);
    if (sizeBytes === undefined) return;
    this.#hasFile = true;
    const file = await this.#disk.openFile(SCRUB_POSITION_FILE);
    const bytes = await file.read(0, sizeBytes).finally(() => file.close());
    if (bytes.length <= CHECKSUM_BYTES) return;
    const reader = new ByteReader(bytes);
    if (reader.uint32() !== crc32c(bytes.subarray(CHECKSUM_BYTES)) || reader.int8() !== VERSION) return;
    this.#completedMs -= reader.int64();
    while (reader.remaining > 0) this.#offsets.set(replicaId(reader.int64()), reader.int64());
  }

  /** Does nothing on a full disk. Calls must not overlap. */
  async save(): Promise<void> {
    const writer = new ByteWriter();
    writer.uint32(0);
    writer.int8(VERSION);
    writer.int64(Math.floor(this.ageMs));
    for (const [id, offset] of this.#offsets) {
      writer.int64(id);
      writer.int64(offset);
    }
    const bytes = Buffer.concat(writer.finish());
    bytes.writeUInt32BE(crc32c(bytes.subarray(CHECKSUM_BYTES)));
    this.#hasFile = true;
    await ifThereIsSpace(() => replaceFile(this.#disk, SCRUB_POSITION_FILE, bytes, { failsWithoutSpace: true }));
  }

  async completePass(): Promise<void> {
    this.#completedMs = this.#clock.monotonicMs();
    this.#offsets.clear();
    this.#compared.clear();
    if (this.#hasFile) await this.#disk.removeFile(SCRUB_POSITION_FILE);
    this.#hasFile = false;
  }
}
