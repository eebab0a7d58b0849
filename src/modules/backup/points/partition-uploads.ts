/** Serves the backup leader's requests to capture and upload the partitions that this broker leads. */

import pMap from 'p-map';
import { RECORD_BATCH_HEADER_BYTES } from '../../../kafka-protocol/record-batch.ts';
import type { Environment } from '../../../std/environment.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import { budgetsOf, type WorkBudgets } from '../../../std/work-budgets.ts';
import type { BackupFolder } from '../../bucket/backup-folder.ts';
import { nameOf, type PartitionId } from '../../bucket/backup-keys.ts';
import type { Extent, ObjectRange } from '../../bucket/point.ts';
import type { CompactedLog } from '../../bucket/row-compaction.ts';
import type { TieredObjects, TieredRecords } from '../../bucket/tiered-extents.ts';
import {
  type BackfillRequest,
  type BackfillResponse,
  type CapturedLog,
  type CaptureRequest,
  type CaptureResponse,
  ROLLED_BACK,
  type UploadedPartition,
  type UploadRequest,
  type UploadResponse,
} from './backup-requests.ts';
import { DataUploads, type DataUploadsOptions } from './data-uploads.ts';
import { refreshedBelow, withKept } from './kept-records.ts';
import type { PartitionSource, RecordsHold } from './partition-source.ts';

/** Bounds the memory of states that are not in a pack yet. */
const CAPTURED_AT_ONCE = 200;
const COMPARED_AT_ONCE = 16;
const LATE = 'There was too much to upload at a time';
const COMPACTED = 'It was compacted meanwhile';
/** The most tiered objects in one response. */
const TIERED_MAX = 50_000;

export interface PartitionUploadsOptions extends DataUploadsOptions {
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'random' | 'budgets'>;
  find(partition: PartitionId): PartitionSource | undefined;
}

interface Captured {
  readonly log: CapturedLog;
  readonly state: ObjectRange | (() => Promise<Uint8Array>);
  readonly tiered: TieredRecords | undefined;
  readonly hold: RecordsHold | undefined;
}

interface Round {
  readonly id: string;
  readonly uploads: DataUploads;
  readonly captured: Map<string, Captured>;
  /** The progress of each partition's share groups at its first capture. */
  readonly shares: Map<string, Uint8Array | undefined>;
  /** How many more tiered objects fit in the response. */
  tieredLeft: number;
}

interface Range {
  readonly from: number;
  readonly to: number;
  readonly level: number;
  /** Each extent becomes an object of its own. */
  readonly isSingle: boolean;
  readonly untilMs: number;
  readonly read: PartitionSource['read'];
}

interface Uploaded {
  /** Empty if the records were deleted or compacted away. */
  readonly extents: Extent[];
  /** Compaction removed all records from this offset to the end of the range. */
  readonly emptyFrom: number | undefined;
}

interface Records {
  readonly base: number;
  readonly next: number;
  readonly content: readonly Uint8Array[];
  readonly sizeBytes: number;
}

/** This replica cannot read its records, though other replicas may. */
class UnreadableError extends Error {
  override name = 'UnreadableError';
}

export class PartitionUploads {
  readonly #options: PartitionUploadsOptions;
  readonly #budgets: WorkBudgets;
  #round: Round | undefined;
  /** Partitions verified to continue their backup. Once is enough, because a rollback restarts the process. */
  readonly #continuing = new Set<string>();

  constructor(options: PartitionUploadsOptions) {
    this.#options = options;
    this.#budgets = budgetsOf(options.environment);
  }

  async capture({ round: id, number, partitions, isSecond }: CaptureRequest): Promise<CaptureResponse> {
    if (this.#round?.id !== id) {
      if (this.#round !== undefined) release(this.#round);
      this.#round = {
        id,
        uploads: new DataUploads(this.#options, number),
        captured: new Map(),
        shares: new Map(),
        tieredLeft: TIERED_MAX,
      };
    }
    const round = this.#round;
    const answer: CaptureResponse[number][] = [];
    for (let at = 0; at < partitions.length; at += CAPTURED_AT_ONCE) {
      const some = partitions.slice(at, at + CAPTURED_AT_ONCE);
      answer.push(...(await Promise.all(some.map((partition) => this.#capture(round, partition, isSecond)))));
    }
    return answer;
  }

  async upload({ round: id, partitions }: UploadRequest): Promise<UploadResponse> {
    const round = this.#round;
    if (round?.id !== id) throw new Error('Another backup round has started');
    const untilMs = this.#options.environment.clock.monotonicMs() + this.#budgets.backupUploadMs;
    const answers: (UploadedPartition | string)[] = partitions.map(() => LATE);
    // Smallest first, so that a large upload does not starve the others.
    const bySize = partitions
      .map((partition, position) => ({ partition, position, sizeBytes: this.#sizeOf(round, partition) }))
      .sort((some, other) => some.sizeBytes - other.sizeBytes);
    try {
      const doubts = await this.#findRolledBack(round, partitions);
      for (const { partition, position } of bySize) {
        answers[position] = doubts.get(partition) ?? (await this.#uploadPartition(round, partition, untilMs));
        round.captured.get(nameOf(partition))?.hold?.release();
      }
    } finally {
      release(round);
      round.captured.clear();
      round.shares.clear();
    }
    return { objects: await round.uploads.finish(), partitions: answers };
  }

  async backfill(request: BackfillRequest): Promise<BackfillResponse> {
    const { number, topicId, partition, from, to, level, kept = [] } = request;
    const source = this.#options.find({ topicId, partition });
    if (source === undefined) throw new Error('This broker has no replica of the partition');
    if (request.refresh !== undefined) return this.#refresh(source, request, request.refresh);
    const uploads = new DataUploads(this.#options, number);
    const first = from ?? source.offsetBefore(to, request.sizeBytes ?? this.#options.rules.objectBytes);
    const wasCompacted = isCompacted(source, first);
    const uploaded = await this.#uploadRange(uploads, source, {
      from: first,
      to,
      level,
      isSingle: true,
      untilMs: Number.POSITIVE_INFINITY,
      read: withKept(source, this.#options.folder, wasCompacted ? kept : []),
    });
    const index = isCompacted(source, Math.min(first, uploaded.extents[0]?.base ?? first)) ? source.index : undefined;
    if (index !== undefined && !wasCompacted && kept.length > 0) throw new Error(COMPACTED);
    return { objects: await uploads.finish(), ...uploaded, index };
  }

  async #refresh(source: PartitionSource, request: BackfillRequest, target: CompactedLog): Promise<BackfillResponse> {
    const { number, to, level, kept = [] } = request;
    const isReady = (): boolean =>
      source.filesCompacted.to >= target.to && source.filesCompacted.removeTo >= target.removeTo;
    if (!isReady()) return { objects: [], extents: [] };
    const uploads = new DataUploads(this.#options, number);
    const read = await refreshedBelow(source, this.#options.folder, target.to, kept.at(-1)!);
    const range = { from: kept[0]!.base, to, level, isSingle: true, untilMs: Number.POSITIVE_INFINITY, read };
    const uploaded = await this.#uploadRange(uploads, source, range);
    if (!isReady()) throw new Error('Its log was replaced meanwhile');
    return { objects: await uploads.finish(), ...uploaded, index: source.index };
  }

  async #capture(
    { uploads, captured, shares }: Round,
    { topicId, partition, knownIndex, knownTerm }: CaptureRequest['partitions'][number],
    isSecond = false,
  ): Promise<CaptureResponse[number]> {
    const name = nameOf({ topicId, partition });
    if (isSecond && !shares.has(name)) return 'unknown';
    const source = this.#options.find({ topicId, partition });
    const capture = await source?.capture(knownIndex, knownTerm, isSecond ? shares.get(name) : undefined);
    if (!isSecond) shares.set(name, source?.shares);
    if (capture === undefined || capture === 'same') return capture ?? 'unknown';
    const { state, tiered, hold, ...log } = capture;
    const place = typeof state === 'function' ? state : await uploads.addSmall([state]);
    captured.set(name, { log, state: place, tiered, hold });
    return shares.get(name)?.length ? { ...log, hasShares: true } : log;
  }

  /** Returns the partitions that must not continue their backup now, each with the reason. */
  async #findRolledBack(
    { captured }: Round,
    partitions: UploadRequest['partitions'],
  ): Promise<ReadonlyMap<PartitionId, string>> {
    const { find, folder } = this.#options;
    const doubts = new Map<PartitionId, string>();
    const grown = partitions.filter((each) => {
      const end = captured.get(nameOf(each))?.log.logEndOffset ?? 0;
      return each.last !== undefined && each.last.next < end && !this.#continuing.has(nameOf(each));
    });
    const compare = async (next: UploadRequest['partitions'][number]): Promise<void> => {
      const source = find(next);
      if (source === undefined) return;
      const continues = await continuesExtent(source, folder, next.last!).catch((error: Error) => error.message);
      if (continues === true) this.#continuing.add(nameOf(next));
      else if (continues !== undefined) doubts.set(next, continues || ROLLED_BACK);
    };
    await pMap(grown, compare, { concurrency: COMPARED_AT_ONCE });
    return doubts;
  }

  #sizeOf({ captured }: Round, partition: UploadRequest['partitions'][number]): number {
    const end = captured.get(nameOf(partition))?.log.logEndOffset ?? 0;
    const { from = 0 } = partition;
    return from < end ? (this.#options.find(partition)?.sizeBetween(from, end) ?? 0) : 0;
  }

  async #uploadPartition(
    round: Round,
    question: UploadRequest['partitions'][number],
    untilMs: number,
  ): Promise<UploadedPartition | string> {
    const { topicId, partition, level, kept = [] } = question;
    const source = this.#options.find({ topicId, partition });
    const capture = round.captured.get(nameOf({ topicId, partition }));
    if (source === undefined || capture === undefined) return 'Its replica moved away';
    const { log } = capture;
    const state =
      typeof capture.state === 'function' ? await round.uploads.addSmall([await capture.state()]) : capture.state;
    const { logStartOffset, logEndOffset: to } = log;
    if (logStartOffset === to) return { state, extents: [] };
    const { objectBytes } = this.#options.rules;
    const wholeBytesMax = this.#budgets.backupWholeObjects * objectBytes;
    const takesAll = question.prefersWhole === true && source.sizeBetween(logStartOffset, to) <= wholeBytesMax;
    if (question.prefersWhole === true && !takesAll) this.#budgets.filled('backupWholeObjects');
    const from = question.from ?? (takesAll ? logStartOffset : source.offsetBefore(to, objectBytes));
    const tiered = this.#tieredBefore(round, source, capture, { from, newestTiered: question.newestTiered });
    if (tiered === undefined && from === to) return { state, extents: [] };
    if (this.#options.environment.clock.monotonicMs() >= untilMs) return LATE;
    try {
      const first = tiered === undefined ? from : capture.tiered!.end;
      const read = withKept(source, this.#options.folder, kept);
      const range = { from: first, to, level: tiered === undefined ? level : 0, isSingle: false, untilMs, read };
      const { extents } = await this.#uploadRange(round.uploads, source, range);
      const now = capture.hold?.isKept() === true ? log.compacted : source.compacted;
      const isOlder = now?.to !== log.compacted?.to || now?.removeTo !== log.compacted?.removeTo;
      const fromLog = kept.at(-1)?.next ?? Math.min(first, extents[0]?.base ?? first);
      if (isOlder && isCompacted(source, fromLog)) return COMPACTED;
      const isWhole = extents.length === 0 || extents.at(-1)!.next === to;
      if (!isWhole) {
        this.#budgets.filled('backupUploadMs');
        return { extents };
      }
      // False if the log start has moved past the tiered objects meanwhile.
      const isJoined = (extents[0]?.base ?? to) === first;
      return { state, extents, ...(tiered !== undefined && isJoined ? { tiered } : {}) };
    } catch (error) {
      if (error instanceof UnreadableError) return error.message;
      throw error;
    }
  }

  /**
   * The tiered objects that the backup does not refer to yet. Undefined if there are none, or if they end more than one
   * object's size before `from`. The backup then uploads copies until tiering has caught up.
   */
  #tieredBefore(
    round: Round,
    source: PartitionSource,
    { tiered }: Captured,
    { from, newestTiered }: { readonly from: number; readonly newestTiered: string },
  ): TieredObjects | undefined {
    if (tiered === undefined) return undefined;
    if (tiered.end < from && source.sizeBetween(tiered.end, from) > this.#options.rules.objectBytes) return undefined;
    const following = tiered.after(newestTiered);
    if (following.objects.length === 0 || following.objects.length > round.tieredLeft) return undefined;
    round.tieredLeft -= following.objects.length;
    return following;
  }

  /** Stops at the deadline, but uploads at least one extent. */
  async #uploadRange(uploads: DataUploads, source: PartitionSource, range: Range): Promise<Uploaded> {
    const { environment, rules } = this.#options;
    const { to, level, isSingle, untilMs, read } = range;
    let extents: Extent[] = [];
    let emptyFrom: number | undefined;
    for (let at = range.from; at < to;) {
      if (extents.length > 0 && environment.clock.monotonicMs() >= untilMs) break;
      const records = await readRecords(source, read, { from: at, to, sizeBytesMax: rules.objectBytes });
      if (records === undefined) {
        // All earlier records are deleted too.
        extents = [];
        emptyFrom = undefined;
        at = source.logStartOffset;
        continue;
      }
      const { base, next, content, sizeBytes } = records;
      at = next;
      if (at < to) this.#budgets.filled('backupObject');
      const last = extents.at(-1);
      if (sizeBytes > 0) {
        // In a pack, the rest of a large upload would keep its neighbors out of lists.
        const isLarge = isSingle || last !== undefined || sizeBytes >= rules.singleBytes;
        const place = isLarge ? await uploads.addSingle(source, content) : await uploads.addSmall(content);
        extents.push({ ...place, base: emptyFrom ?? base, next, level });
        emptyFrom = undefined;
      } else if (last === undefined) emptyFrom ??= base;
      else extents[extents.length - 1] = { ...last, next };
    }
    return { extents, emptyFrom };
  }
}

function release({ captured }: Round): void {
  for (const { hold } of captured.values()) hold?.release();
}

/** Whether compaction may have removed records at or after `from`. */
function isCompacted({ compacted }: PartitionSource, from: number): boolean {
  return compacted !== undefined && compacted.to > from;
}

/** Reads enough records for one object. Undefined if the log start has moved past them. */
async function readRecords(
  source: PartitionSource,
  read: PartitionSource['read'],
  { from, to, sizeBytesMax }: { readonly from: number; readonly to: number; readonly sizeBytesMax: number },
): Promise<Records | undefined> {
  const content: Uint8Array[] = [];
  let base = from;
  let next = from;
  let sizeBytes = 0;
  while (next < to && sizeBytes < sizeBytesMax) {
    const run = await read(next, to).catch((error: Error) => {
      throw new UnreadableError(error.message, { cause: error });
    });
    if (run === undefined) {
      if (source.logStartOffset > next) return undefined;
      throw new UnreadableError(`Offset ${next} cannot be read`);
    }
    if (content.length === 0) base = run.base;
    content.push(run.bytes);
    sizeBytes += run.bytes.length;
    next = run.next;
  }
  return { base, next, content, sizeBytes };
}

/**
 * Whether the log has the batch with which `extent` ends; undefined if unknown. After a rollback of all disks, the log
 * can have different records at the same offsets, even in the same term. Rejects if the store is unavailable.
 */
async function continuesExtent(
  source: PartitionSource,
  folder: BackupFolder,
  extent: Extent,
): Promise<boolean | undefined> {
  const { key, position, sizeBytes, next } = extent;
  const run = await source.read(next - 1, next).catch(() => undefined);
  if (run === undefined || (source.compacted?.to ?? 0) > run.base) return undefined;
  if (run.next !== next || run.bytes.length > sizeBytes) return false;
  // The header is enough: it has the batch's offset, length, epoch and checksum.
  const own = run.bytes.subarray(0, RECORD_BATCH_HEADER_BYTES);
  const from = position + sizeBytes - run.bytes.length;
  const stored = await folder.store.read(folder.keyOf(key), { from, to: from + own.length }).catch((error: unknown) => {
    if (error instanceof ObjectStoreError && error.kind !== 'unavailable') return undefined;
    throw error;
  });
  return stored?.length === own.length ? Buffer.compare(stored, own) === 0 : undefined;
}
