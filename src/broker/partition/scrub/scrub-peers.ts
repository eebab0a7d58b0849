/**
 * Scrub and repair requests between replicas. They concern only committed batches, which never change, so they bypass
 * the Raft log and are safe to retry.
 *
 *     request  = version int8 (0) | group int64 | arguments
 *     response = version int8 (0) | status int8 (0 done, 1 not fully available) | result
 *
 *     partition.read            offset int64 | bytes int32 → batches, from the one that starts at offset
 *     partition.digest          from int64 | to int64 | full speed int8 → bytes int64 | CRC-32C uint32
 *     partition.compacted-read  offset int64 | bytes int32 | compacted to int64
 *                               → batches, from the first that ends after offset, if compacted that far
 *     partition.restore         from int64 | to int64 | broker int32 → nothing; copies the range from that broker
 */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { type BrokerId, brokerId, type GroupId, groupId } from '../../../std/brands.ts';

const VERSION = 0;
const STATUS = { done: 0, notHere: 1 } as const;
export const SCRUB_SERVICE = {
  read: 'partition.read',
  digest: 'partition.digest',
  restore: 'partition.restore',
  readCompacted: 'partition.compacted-read',
} as const;
const DONE = Uint8Array.of(VERSION, STATUS.done);
const NOT_HERE = Uint8Array.of(VERSION, STATUS.notHere);
const READ_TIMEOUT_MS = 10_000;
/** Long, because the peer reads at its own scrub rate. */
const DIGEST_TIMEOUT_MS = 120_000;

/** [from, to), on batch boundaries. */
export interface OffsetRange {
  readonly from: number;
  readonly to: number;
}

export interface CompactedPlace {
  readonly offset: number;
  readonly maxBytes: number;
  readonly compactedTo: number;
}

export interface RangeDigest {
  readonly sizeBytes: number;
  readonly checksum: number;
}

/** The client side. Any failure resolves to undefined. */
export class ScrubPeers {
  readonly #raft: Pick<RaftGroups, 'request'>;

  constructor(raft: Pick<RaftGroups, 'request'>) {
    this.#raft = raft;
  }

  async read(from: BrokerId, group: GroupId, offset: number, maxBytes: number): Promise<Uint8Array | undefined> {
    const question = start(group);
    question.int64(offset);
    question.int32(maxBytes);
    const answer = await this.#ask(from, SCRUB_SERVICE.read, question, READ_TIMEOUT_MS);
    return answer?.view(answer.remaining);
  }

  /** Succeeds only if the peer is compacted at least up to `compactedTo`. */
  async readCompacted(
    from: BrokerId,
    group: GroupId,
    { offset, maxBytes, compactedTo }: CompactedPlace,
  ): Promise<Uint8Array | undefined> {
    const question = start(group);
    question.int64(offset);
    question.int32(maxBytes);
    question.int64(compactedTo);
    const answer = await this.#ask(from, SCRUB_SERVICE.readCompacted, question, READ_TIMEOUT_MS);
    return answer?.view(answer.remaining);
  }

  async digest(
    of: BrokerId,
    group: GroupId,
    range: OffsetRange,
    isFullSpeed: boolean,
  ): Promise<RangeDigest | undefined> {
    const question = start(group);
    question.int64(range.from);
    question.int64(range.to);
    question.int8(isFullSpeed ? 1 : 0);
    const answer = await this.#ask(of, SCRUB_SERVICE.digest, question, DIGEST_TIMEOUT_MS);
    return answer === undefined ? undefined : { sizeBytes: answer.int64(), checksum: answer.uint32() };
  }

  /** Tells broker `at` to copy the range from `source`. Returns true on success. */
  async restore(at: BrokerId, group: GroupId, range: OffsetRange, source: BrokerId): Promise<boolean> {
    const question = start(group);
    question.int64(range.from);
    question.int64(range.to);
    question.int32(source);
    return (await this.#ask(at, SCRUB_SERVICE.restore, question, DIGEST_TIMEOUT_MS)) !== undefined;
  }

  async #ask(to: BrokerId, service: string, question: ByteWriter, timeoutMs: number): Promise<ByteReader | undefined> {
    try {
      const bytes = await this.#raft.request(to, service, Buffer.concat(question.finish()), timeoutMs);
      const answer = new ByteReader(bytes);
      if (answer.int8() !== VERSION) return undefined;
      return answer.int8() === STATUS.done ? answer : undefined;
    } catch {
      // The peer is offline, busy or too old, or its response is invalid. The caller tries another or retries later.
      return undefined;
    }
  }
}

function start(group: GroupId): ByteWriter {
  const writer = new ByteWriter(64);
  writer.int8(VERSION);
  writer.int64(group);
  return writer;
}

export interface ScrubHandlers {
  read(group: GroupId, offset: number, maxBytes: number): Promise<readonly Uint8Array[] | undefined>;
  readCompacted(group: GroupId, place: CompactedPlace): Promise<Uint8Array | undefined>;
  digest(group: GroupId, range: OffsetRange, isFullSpeed: boolean): Promise<RangeDigest | undefined>;
  restore(group: GroupId, range: OffsetRange, source: BrokerId): Promise<boolean>;
}

export function serveScrub(raft: Pick<RaftGroups, 'serve'>, answers: ScrubHandlers): void {
  const serve = (
    service: string,
    handle: (group: GroupId, question: ByteReader) => Promise<readonly Uint8Array[] | undefined>,
  ): void =>
    raft.serve(service, async (_, payload) => {
      const question = new ByteReader(payload);
      const version = question.int8();
      if (version !== VERSION) throw new Error(`Unsupported request version ${version}`);
      const content = await handle(groupId(question.int64()), question);
      return Buffer.concat(content === undefined ? [NOT_HERE] : [DONE, ...content]);
    });
  serve(SCRUB_SERVICE.read, (group, question) => answers.read(group, question.int64(), question.int32()));
  serve(SCRUB_SERVICE.readCompacted, async (group, question) => {
    const place = { offset: question.int64(), maxBytes: question.int32(), compactedTo: question.int64() };
    const bytes = await answers.readCompacted(group, place);
    return bytes && [bytes];
  });
  serve(SCRUB_SERVICE.digest, async (group, question) => {
    const range = { from: question.int64(), to: question.int64() };
    const digest = await answers.digest(group, range, question.int8() === 1);
    if (digest === undefined) return undefined;
    const writer = new ByteWriter(16);
    writer.int64(digest.sizeBytes);
    writer.uint32(digest.checksum);
    return writer.finish();
  });
  serve(SCRUB_SERVICE.restore, async (group, question) => {
    const range = { from: question.int64(), to: question.int64() };
    return (await answers.restore(group, range, brokerId(question.int32()))) ? [] : undefined;
  });
}
