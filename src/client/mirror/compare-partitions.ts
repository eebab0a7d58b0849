/** Checks that the target's partitions are the beginning of the source's. Nothing else tells a mirror where to go on. */
import { GAP_OFFSETS_MAX } from '../../kafka-protocol/copied-batches.ts';
import type { LogRecord } from '../../kafka-protocol/records.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { crc32c } from '../../std/crc32c.ts';
import { type Fetched, fetchedPieces, type Piece } from '../consumer/fetched-pieces.ts';
import { type ReadRange, readFetched } from '../consumer/read-partitions.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { offsetsAt } from '../list-offsets.ts';
import { nameOf, type TopicPartition } from '../topic-partition.ts';
import { type Clusters, MirrorStop, onSource } from './clusters.ts';

/** A truncation changes all later offsets, so the last few tell. */
const COMPARED_OFFSETS = 32;
const READ = { isolation: 'read_committed', partitionBytes: 64 * 1024, outlastsErrors: true } as const;
/** An offline partition must not hold up the others for long. */
export const LOOKUP_MS = 3000;

export interface ComparedPartition extends TopicPartition {
  readonly isCompacted: boolean;
  readonly acceptsLoss: boolean;
}

export interface Bounds {
  /** These two are the target's. */
  readonly start: number;
  readonly end: number;
  readonly sourceStart: number;
  /** Without open transactions. */
  readonly sourceStable: number;
  readonly sourceEnd: number;
}

type Digests = Map<number, string>;

/** In the order of `partitions`. */
export async function comparePartitions(
  clusters: Clusters,
  partitions: readonly ComparedPartition[],
): Promise<(Bounds | Error)[]> {
  const bounds = (await boundsOf(clusters, partitions)).map((each, at) =>
    each instanceof Error ? each : (whyApart(partitions[at]!, each) ?? each),
  );
  const ranges = partitions.flatMap(({ topic, partition }, at) => {
    const each = bounds[at]!;
    if (each instanceof Error) return [];
    return [
      { topic, partition, from: Math.max(each.end - COMPARED_OFFSETS, each.start, each.sourceStart), to: each.end },
    ];
  });
  const [theirs, ours] = await Promise.all([
    digestsIn(clusters.source, ranges).catch(onSource),
    digestsIn(clusters.target, ranges),
  ]);
  return partitions.map((partition, at) => {
    const [source = new Map(), target = new Map()] = [theirs.get(nameOf(partition)), ours.get(nameOf(partition))];
    if (source instanceof Error) return new Error(`On the source: ${source.message}`);
    if (target instanceof Error) return target;
    const offset = firstDifference(source, target, partition.isCompacted);
    if (offset === undefined) return bounds[at]!;
    const cause = `${nameOf(partition)} has another record at offset ${offset} than the source, which may have been truncated`;
    return new MirrorStop(cause, startOver(partition.topic));
  });
}

export function startOver(topic: string): string {
  const keep = flotillaCommand('mirror', 'promote', { operand: topic }, '--force');
  return `To keep this copy, run ${keep}. To copy the source anew, save what only this cluster has, and then delete the topic here`;
}

export function acceptLoss(topic: string): string {
  return `To go on nevertheless, start the mirror with --accept-loss ${topic}`;
}

/** The target is asked first, so that another mirror cannot make it seem ahead. */
async function boundsOf(
  { source, target }: Clusters,
  partitions: readonly TopicPartition[],
): Promise<(Bounds | Error)[]> {
  const soon = { timeoutMs: LOOKUP_MS };
  const ours = await Promise.all([
    offsetsAt(target, partitions, 'earliest', soon),
    offsetsAt(target, partitions, 'latest', soon),
  ]);
  const theirs = await Promise.all([
    offsetsAt(source, partitions, 'earliest', soon),
    offsetsAt(source, partitions, 'latest', soon),
  ]).catch(onSource);
  // Asked before the end, it could be lower without any transaction.
  theirs.push(await offsetsAt(source, partitions, 'latest', { ...soon, isolation: 'read_committed' }).catch(onSource));
  return partitions.map((_, at) => {
    const offsets = [...ours, ...theirs].map((each) => each[at]!);
    const failed = offsets.findIndex((each) => each instanceof Error);
    if (failed >= ours.length) return new Error(`On the source: ${(offsets[failed] as Error).message}`);
    if (failed >= 0) return offsets[failed] as Error;
    const [start, end, sourceStart, sourceEnd, sourceStable] = offsets as [number, number, number, number, number];
    return { start, end, sourceStart, sourceStable, sourceEnd };
  });
}

function whyApart(partition: ComparedPartition, { end, sourceStart, sourceEnd }: Bounds): MirrorStop | undefined {
  const name = nameOf(partition);
  if (end > sourceEnd)
    return new MirrorStop(
      `${name} ends at offset ${end}, but the source was truncated to ${sourceEnd}`,
      startOver(partition.topic),
    );
  // A first copy begins with a gap, which may take several batches.
  if (end % GAP_OFFSETS_MAX === 0 || end >= sourceStart || partition.acceptsLoss) return undefined;
  const cause = `The source has deleted offsets ${end} to ${sourceStart - 1} of ${name} before they were copied`;
  return new MirrorStop(cause, acceptLoss(partition.topic));
}

/** By the partition's name. One without records is left out. */
export async function digestsIn(
  client: KafkaClient,
  ranges: readonly ReadRange[],
): Promise<Map<string, Digests | Error>> {
  const found = new Map<string, Digests | Error>();
  for await (const piece of readFetched(client, ranges, READ, withUnreadable)) {
    const digests = piece.problem === undefined ? (found.get(nameOf(piece)) ?? new Map()) : new Error(piece.problem);
    found.set(nameOf(piece), digests);
    if (!(digests instanceof Map)) continue;
    for (const record of piece.records) digests.set(record.offset, digestOf(record));
    if ('unreadable' in piece) digests.set(piece.next - 1, piece.unreadable);
  }
  return found;
}

/** A batch that cannot be decoded, such as a huge one, is copied all the same. Both sides must then fail alike. */
function* withUnreadable(fetched: Fetched, range: ReadRange): Generator<Piece | (Piece & { unreadable: string })> {
  for (const { problem, ...piece } of fetchedPieces(fetched, range))
    yield problem === undefined ? piece : { ...piece, unreadable: problem };
}

export function digestOf({ timestamp, key, value, headers }: LogRecord): string {
  const parts = [key, value, ...headers.map((header) => header.value)];
  return `${timestamp} ${parts.map((bytes) => bytes && crc32c(bytes))}`;
}

/** Each cluster compacts at its own time. */
function firstDifference(some: Digests, other: Digests, isCompacted: boolean): number | undefined {
  const offsets = [...some.keys(), ...other.keys()].filter(
    (offset) => !isCompacted || (some.has(offset) && other.has(offset)),
  );
  return offsets.sort((a, b) => a - b).find((offset) => some.get(offset) !== other.get(offset));
}
