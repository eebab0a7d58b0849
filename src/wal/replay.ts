/**
 * Replays frames in order to rebuild each replica's state and mark its damage (corruption). Unreadable frames put the
 * whole store in doubt until the next complete table, whose writer knew the full state.
 *
 * If only a frame's body is corrupt, its header is still applied. Later frames may then contradict the replica's state,
 * which marks the replica but never stops recovery. Without corruption, a contradiction is a broken invariant.
 */
import { assert, InvariantError } from '../std/assert.ts';
import { replicaId as asReplicaId, logIndex } from '../std/brands.ts';
import { BLOCK_BYTES } from '../std/disk.ts';
import { FLUSH_PAYLOAD_OFFSET, type FlushHeader, restoreOriginals } from './flush-block.ts';
import {
  CHECKPOINT_FLAG,
  decodeCheckpoint,
  decodeEntries,
  decodeFrameHeader,
  FRAME_HEADER_BYTES,
  FRAME_KIND,
  FRAME_KIND_MAX,
  type FrameHeader,
  forEachEntry,
  frameBodyHolds,
  readCommitHint,
  readFirstTerm,
  readHardState,
  readTrustedHeader,
} from './frame.ts';
import { viewOf } from './layout.ts';
import { ReplicaLog } from './replica-log.ts';
import type { Entry, ReplicaDamage } from './replica-storage.ts';
import type { Segment, SegmentChain } from './segment.ts';
import type { Stamps } from './stamp.ts';
import { decodeTableRow } from './table-row.ts';

/** A gap larger than this is not filled with holes: the log ends before it. */
const HOLES_MAX = 1_000_000;

export class Replay {
  readonly logs = new Map<number, ReplicaLog>();
  /** Set while frames are missing whose replicas are not known. */
  storeDoubt: string | undefined;
  /** Corruption of the whole store that an earlier recovery found. Only a new store id clears it. */
  storeDamage: string | undefined;
  /** LSN that the next flush must begin with; undefined if it may begin anywhere. */
  expectedLsn: number | undefined;
  highestLsn = 0;
  /** Each replica's checkpoint index in the last segment's table, if known. Covered entries are rarely read. */
  covered: ReadonlyMap<number, number> | undefined;
  /** 1 for each block of this segment that has uncovered entries. */
  wanted: Uint8Array = new Uint8Array(0);
  readonly #chain: SegmentChain;
  readonly #stamps: Stamps;
  /** Damage found by this replay, kept until a table row gives the replica's true state. */
  readonly #doubts = new Map<number, ReplicaDamage>();
  #tableIds: Set<number> | undefined;
  #tableRowLost = false;
  /** Nothing that was replayed so far was lost or damaged. */
  #isWhole = true;
  #isRestart = false;
  /** This segment's table only repeats known state. */
  #isTableRepeated = false;
  #bytes: Uint8Array = new Uint8Array(0);
  #view = viewOf(this.#bytes);
  #segment: Segment | undefined;

  constructor(chain: SegmentChain, stamps: Stamps) {
    this.#chain = chain;
    this.#stamps = stamps;
  }

  /**
   * `bytes` is the whole segment, whose originals are restored in place. `isRestart`: a recovery started it, so it
   * supersedes the previous segment's last flush. `isBetween`: it is neither the first nor the last segment.
   */
  beginSegment(
    segment: Segment,
    bytes: Uint8Array,
    { isRestart, isBetween }: { readonly isRestart: boolean; readonly isBetween: boolean },
  ): void {
    this.#segment = segment;
    this.#isRestart = isRestart;
    this.#isTableRepeated = isBetween && !isRestart && this.#isWhole;
    this.wanted = new Uint8Array(Math.ceil(bytes.length / BLOCK_BYTES));
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
    this.#chain.push(segment);
  }

  /** Frames of unknown replicas are missing. */
  lose(reason: string): void {
    this.storeDoubt ??= reason;
    this.#doubt();
    this.expectedLsn = undefined;
    this.#tableIds = undefined;
    if (this.#segment !== undefined) this.#segment.damaged = true;
  }

  #doubt(): void {
    this.#isWhole = false;
    this.#isTableRepeated = false;
  }

  /** Replays a flush with valid checksums. */
  applyFlush(header: FlushHeader): void {
    this.#checkLsn(header);
    restoreOriginals(this.#bytes, header, this.#segment!.originals);
    const end = header.position + FLUSH_PAYLOAD_OFFSET + header.payloadLength;
    let at = header.position + FLUSH_PAYLOAD_OFFSET;
    for (let i = 0; i < header.frameCount; i++) {
      const frame = readTrustedHeader(this.#view, at);
      const bodyAt = at + FRAME_HEADER_BYTES;
      assert(bodyAt + frame.bodyLength <= end, 'Frames stay inside their flush');
      this.#applyFrame(frame, at);
      at = bodyAt + frame.bodyLength;
    }
    assert(at === end, 'Frames fill their flush');
  }

  /** Replays a flush with a valid header and a corrupt payload, verifying each frame separately. */
  applyDamagedFlush(header: FlushHeader): void {
    this.#checkLsn(header);
    const segment = this.#segment!;
    segment.damaged = true;
    this.#doubt();
    restoreOriginals(this.#bytes, header, segment.originals);
    const seed = this.#stamps.seed(header.sequence, 0);
    const end = header.position + FLUSH_PAYLOAD_OFFSET + header.payloadLength;
    let at = header.position + FLUSH_PAYLOAD_OFFSET;
    for (let i = 0; i < header.frameCount; i++) {
      const frame = decodeFrameHeader(this.#view, at, end, seed, at);
      if (frame === undefined) {
        this.lose(`A frame header at ${at} of segment ${header.sequence} is corrupt`);
        return;
      }
      const bodyAt = at + FRAME_HEADER_BYTES;
      if (frameBodyHolds(this.#bytes.subarray(bodyAt, bodyAt + frame.bodyLength), frame, seed, at)) {
        this.#applyFrame(frame, at);
      } else this.#applyDamagedFrame(frame, at);
      at = bodyAt + frame.bodyLength;
    }
    this.expectedLsn = header.firstLsn + header.frameCount;
  }

  /** Marks each replica's damage, and truncates its log at the first hole. */
  finish(): void {
    if (this.storeDoubt !== undefined) this.storeDamage ??= this.storeDoubt;
    for (const log of this.logs.values()) {
      if (log.lacksBeginning) log.lose('The checkpoint that its log starts from is corrupt');
      log.dropCoveredHoles();
      const hole = log.firstHole();
      if (hole !== undefined) {
        log.truncate(hole);
        addDamage(log, {
          kind: 'entries',
          fromIndex: logIndex(hole),
          reason: `Entry ${hole} is missing or corrupt`,
        });
      }
      const doubt = this.#doubts.get(log.replicaId);
      if (doubt !== undefined) addDamage(log, doubt);
      if (this.storeDoubt !== undefined) addDamage(log, identityDamage(this.storeDoubt));
    }
  }

  #doubtReplica(log: ReplicaLog, damage: ReplicaDamage): void {
    this.#doubts.set(log.replicaId, worse(this.#doubts.get(log.replicaId), damage));
  }

  /** True if frames may legitimately contradict this replica's state. */
  #isDoubtful(log: ReplicaLog): boolean {
    return (
      this.storeDoubt !== undefined || log.damage !== undefined || log.lacksBeginning || this.#doubts.has(log.replicaId)
    );
  }

  #checkLsn(header: FlushHeader): void {
    if (this.expectedLsn !== undefined && header.firstLsn !== this.expectedLsn) {
      this.lose(
        `Frames ${this.expectedLsn} to ${header.firstLsn - 1} are missing before segment ${header.sequence}, position ${header.position}`,
      );
    }
    this.expectedLsn = header.firstLsn + header.frameCount;
    this.highestLsn = Math.max(this.highestLsn, this.expectedLsn - 1);
  }

  #applyFrame(frame: FrameHeader, at: number): void {
    if (frame.kind < 1 || frame.kind > FRAME_KIND_MAX) {
      throw new Error(`The WAL holds a frame of unknown kind ${frame.kind}: it was written by a newer version`);
    }
    const body = this.#bytes.subarray(at + FRAME_HEADER_BYTES, at + FRAME_HEADER_BYTES + frame.bodyLength);
    switch (frame.kind) {
      case FRAME_KIND.createReplica:
        assert(this.storeDoubt !== undefined || !this.logs.has(frame.replicaId), 'A replica is created once');
        this.#remove(frame.replicaId);
        this.#create(frame.replicaId, body.slice());
        return;
      case FRAME_KIND.removeReplica:
        this.#remove(frame.replicaId);
        return;
      case FRAME_KIND.tableBegin:
        this.#tableIds = new Set();
        this.#tableRowLost = false;
        this.storeDamage = body.length === 0 ? undefined : Buffer.from(body).toString();
        return;
      case FRAME_KIND.tableRow:
        if (this.#isTableRepeated) this.#tableIds?.add(frame.replicaId);
        else this.#applyRow(frame, body);
        return;
      case FRAME_KIND.tableEnd:
        this.#endTable(frame);
        return;
      case FRAME_KIND.movedEntries:
        this.#applyMoved(frame, at);
        return;
    }
    const log = this.logs.get(frame.replicaId);
    if (log === undefined) {
      // Its creation is among the lost frames.
      if (this.storeDoubt !== undefined) return;
      throw new InvariantError(`A frame of replica ${frame.replicaId} precedes its creation`);
    }
    switch (frame.kind) {
      case FRAME_KIND.hardState:
        log.hardState = readHardState(viewOf(body), 0);
        return;
      case FRAME_KIND.entries:
        this.#applyEntries(log, frame, at);
        return;
      case FRAME_KIND.truncate:
        this.#truncate(log, frame.index);
        return;
      case FRAME_KIND.checkpoint:
        this.#applyCheckpoint(log, frame, body);
        return;
      case FRAME_KIND.repaired:
        // Clears only the damage known at that time, not the doubts of this replay.
        log.damage = undefined;
        return;
      case FRAME_KIND.lost:
        log.lose(Buffer.from(body).toString());
        return;
      case FRAME_KIND.committed:
        log.commitHint = Math.max(log.commitHint, frame.index);
        return;
    }
  }

  /** Handles a frame with a valid header and a corrupt body. */
  #applyDamagedFrame(frame: FrameHeader, at: number): void {
    const reason = `A frame of kind ${frame.kind} at ${at} of segment ${this.#segment!.sequence} is corrupt`;
    const log = this.logs.get(frame.replicaId);
    switch (frame.kind) {
      case FRAME_KIND.entries:
        if (log !== undefined && this.#makeFollow(log, frame.index, Number.POSITIVE_INFINITY))
          this.#fillUpTo(log, frame.index + frame.count - 1);
        return;
      case FRAME_KIND.movedEntries:
        // If their earlier location is gone too, `finish` finds the hole.
        return;
      case FRAME_KIND.hardState:
        if (log !== undefined) this.#doubtReplica(log, identityDamage(reason));
        return;
      case FRAME_KIND.checkpoint:
        if (log === undefined) return;
        log.commitHint = Math.max(log.commitHint, frame.index);
        // The previous checkpoint and its entries stay valid, unless this one discarded the log. The replica then has
        // no base until its next checkpoint.
        if ((frame.flags & CHECKPOINT_FLAG.resetLog) !== 0) log.beginAt(frame.index + 1);
        return;
      case FRAME_KIND.lost:
        // The body has only the reason.
        log?.lose(reason);
        return;
      case FRAME_KIND.tableRow:
        // A row normally repeats earlier frames. After a restart, it is the only copy of the last flush's votes.
        this.#tableIds?.add(frame.replicaId);
        if (log === undefined) this.#tableRowLost = true;
        else if (this.#isRestart || this.storeDoubt !== undefined) this.#doubtReplica(log, identityDamage(reason));
        return;
      default:
        this.lose(reason);
    }
  }

  #create(id: number, descriptor: Uint8Array): ReplicaLog {
    const log = new ReplicaLog(asReplicaId(id), descriptor, this.#chain);
    this.logs.set(id, log);
    return log;
  }

  #remove(id: number): void {
    this.logs.get(id)?.clear();
    this.logs.delete(id);
    this.#doubts.delete(id);
  }

  #applyRow(frame: FrameHeader, body: Uint8Array): void {
    const row = decodeTableRow(body);
    const log = this.logs.get(frame.replicaId) ?? this.#create(frame.replicaId, row.descriptor);
    log.adoptRow(row);
    this.#doubts.delete(frame.replicaId);
    this.#tableIds?.add(frame.replicaId);
  }

  #endTable(frame: FrameHeader): void {
    const ids = this.#tableIds;
    this.#tableIds = undefined;
    if (ids === undefined || ids.size !== frame.count) return;
    for (const id of [...this.logs.keys()]) if (!ids.has(id)) this.#remove(id);
    this.storeDoubt = this.#tableRowLost ? 'A row of the replica table is corrupt' : undefined;
  }

  #applyEntries(log: ReplicaLog, frame: FrameHeader, at: number): void {
    const bodyAt = at + FRAME_HEADER_BYTES;
    if (this.#isDoubtful(log)) {
      if (!this.#makeFollow(log, frame.index, readFirstTerm(this.#view, bodyAt))) return;
    } else if (frame.index !== log.lastIndex + 1) {
      throw new InvariantError(`Entries of replica ${log.replicaId} do not follow its log`);
    }
    this.#want(frame, at);
    const sequence = this.#segment!.sequence;
    forEachEntry(this.#view, frame, at, (_, term, kind, payloadBytes) => {
      log.append(term, kind, sequence, at, payloadBytes);
    });
    log.commitHint = Math.max(log.commitHint, readCommitHint(this.#view, bodyAt));
  }

  #applyMoved(frame: FrameHeader, at: number): void {
    const log = this.logs.get(frame.replicaId);
    if (log === undefined) return;
    this.#want(frame, at);
    const sequence = this.#segment!.sequence;
    forEachEntry(this.#view, frame, at, (index, term, kind, payloadBytes) => {
      if (index < log.firstIndex || index > log.lastIndex || log.termAt(index) !== term) return;
      log.move(index, sequence, at, payloadBytes, kind);
    });
  }

  #want(frame: FrameHeader, at: number): void {
    const lastIndex = frame.index + frame.count - 1;
    if (this.covered !== undefined && !(lastIndex > this.covered.get(frame.replicaId)!)) return;
    const end = at + FRAME_HEADER_BYTES + frame.bodyLength;
    this.wanted.fill(1, Math.floor(at / BLOCK_BYTES), Math.ceil(end / BLOCK_BYTES));
  }

  #applyCheckpoint(log: ReplicaLog, frame: FrameHeader, body: Uint8Array): void {
    const checkpoint = decodeCheckpoint(body, frame.index);
    let reset = (frame.flags & CHECKPOINT_FLAG.resetLog) !== 0;
    if (!reset && !log.takes(checkpoint)) {
      const isDoubtful = this.#isDoubtful(log) || log.firstHole() !== undefined;
      if (!isDoubtful) throw new InvariantError(`A checkpoint of replica ${log.replicaId} does not lie in its log`);
      if (frame.index < log.lastIndex) {
        this.#doubtReplica(log, {
          kind: 'entries',
          fromIndex: logIndex(frame.index + 1),
          reason: `Entries before checkpoint ${frame.index} are corrupt`,
        });
      }
      reset = true;
    }
    log.setCheckpoint(checkpoint, reset);
  }

  #truncate(log: ReplicaLog, index: number): void {
    // An index outside the log is possible only after lost frames.
    if (index > log.lastIndex + 1 || index <= log.checkpointIndex || index < log.firstIndex) {
      assert(this.#isDoubtful(log), 'The truncation index must be inside the log');
      return;
    }
    log.truncate(index);
  }

  /** Makes a doubtful log end at `index` − 1, so entries of `term` can follow. False if too many are missing. */
  #makeFollow(log: ReplicaLog, index: number, term: number): boolean {
    if (index <= log.checkpointIndex || index < log.firstIndex) {
      // A corrupt frame must have reset the log.
      log.beginAt(index);
      return true;
    }
    let end = Math.min(index - 1, log.lastIndex);
    // Entries with a higher term were replaced by entries that are missing.
    while (end > log.checkpointIndex && end >= log.firstIndex && log.termAt(end)! > term) end--;
    if (end === log.checkpointIndex && (log.checkpoint?.term ?? 0) > term) {
      log.beginAt(index);
      return true;
    }
    if (end < log.lastIndex) log.truncate(end + 1);
    return this.#fillUpTo(log, index - 1);
  }

  #fillUpTo(log: ReplicaLog, lastIndex: number): boolean {
    const count = lastIndex - log.lastIndex;
    if (count > HOLES_MAX) {
      this.#doubtReplica(log, {
        kind: 'entries',
        fromIndex: logIndex(log.lastIndex + 1),
        reason: 'Many entries are missing',
      });
      return false;
    }
    if (count > 0) log.appendHoles(count);
    return true;
  }
}

/** Votes, terms or more may be lost, but the entries that are present are valid. */
function identityDamage(reason: string): ReplicaDamage {
  return { kind: 'identity', fromIndex: logIndex(Number.MAX_SAFE_INTEGER), reason };
}

function addDamage(log: ReplicaLog, damage: ReplicaDamage): void {
  const { fromIndex } = damage;
  log.damage = worse(log.damage, { ...damage, fromIndex: logIndex(Math.min(fromIndex, log.lastIndex + 1)) });
}

function worse(before: ReplicaDamage | undefined, damage: ReplicaDamage): ReplicaDamage {
  const fromIndex = logIndex(Math.min(damage.fromIndex, before?.fromIndex ?? damage.fromIndex));
  return before?.kind === 'identity' ? { ...before, fromIndex } : { ...damage, fromIndex };
}

/** The entries of a verified frame. */
export function entriesAt(bytes: Uint8Array, view: DataView, frame: FrameHeader, at: number): Entry[] {
  const entries = decodeEntries(bytes, view, frame, at);
  assert(entries !== undefined, 'The entries of a frame fill its body');
  return entries;
}
