/** Appends the records that have reached the source after a topic's promotion. They get new offsets. */
import { MIRROR_CONFIG } from '../../std/mirror-configs.ts';
import { alterConfigs } from '../configs.ts';
import type { ReadRecord } from '../consumer/fetched-pieces.ts';
import { type ReadOptions, type ReadRange, readPartitions } from '../consumer/read-partitions.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { requireOffsets } from '../list-offsets.ts';
import { Producer } from '../producer.ts';
import { partitionsOf } from '../topic-partition.ts';
import { topicIdOf } from '../topics.ts';
import { type Clusters, onSource } from './clusters.ts';
import { digestOf } from './compare-partitions.ts';
import { requireMirror } from './promote-topic.ts';

/** A run that was interrupted finds its place by this header. */
export const SOURCE_OFFSET_HEADER = 'flotilla-source-offset';
const COMMITTED = { isolation: 'read_committed' } as const;

export interface LateCopy {
  readonly copied: number;
  /** The offsets that the source has deleted meanwhile. */
  readonly lost: number;
}

export async function copyLate({ source, target }: Clusters, topic: string): Promise<LateCopy> {
  const { topicId, promotedOffsets, lateOffsets } = await requireMirror(target, topic);
  if (promotedOffsets === undefined)
    throw new Error(`Topic ${topic} is not promoted, so the mirror copies its records`);
  if ((await topicIdOf(source, topic).catch(onSource)) !== topicId)
    throw new Error(`The source's topic ${topic} is not the one that was copied. Check --from`);
  const partitions = await partitionsOf(source, topic).catch(onSource);
  const starts = await requireOffsets(source, partitions, 'earliest').catch(onSource);
  const ends = await requireOffsets(source, partitions, 'latest', COMMITTED).catch(onSource);
  const producer = await Producer.open(target, topic);
  let [copied, lost] = [0, 0];
  for (const { partition } of partitions) {
    const [from, to] = [lateOffsets[partition] ?? 0, ends[partition]!];
    if (from >= to) continue;
    const promoted = promotedOffsets[partition] ?? 0;
    const next = Math.max(from, await appendedTo(target, { topic, partition, from: promoted }, topicId));
    lost += Math.max(0, starts[partition]! - next);
    const late = { topic, partition, from: Math.max(next, starts[partition]!), to };
    const mirroredTo = await identicalTo({ source, target }, late);
    for await (const records of recordsIn(source, { ...late, from: mirroredTo })) {
      const marked = records.map(({ offset, timestamp, key, value, headers }) => {
        const mark = { key: SOURCE_OFFSET_HEADER, value: Buffer.from(`${topicId} ${offset}`) };
        return { partition, timestamp, key, value, headers: [...headers, mark] };
      });
      copied += (await producer.send(marked)).length;
    }
  }
  const value = ends.map((end, partition) => Math.max(end, lateOffsets[partition] ?? 0)).join();
  await alterConfigs(target, { kind: 'topic', name: topic }, [{ name: MIRROR_CONFIG.lateOffsets, value }]);
  return { copied, lost };
}

/** The source's offset after the last late record that the target has. */
async function appendedTo(target: KafkaClient, range: ReadRange, topicId: string): Promise<number> {
  const [[start], [to]] = await Promise.all([
    requireOffsets(target, [range], 'earliest'),
    requireOffsets(target, [range], 'latest'),
  ]);
  const mayMatch = (records: Buffer): boolean => records.includes(SOURCE_OFFSET_HEADER);
  let next = 0;
  for await (const records of recordsIn(target, { ...range, from: Math.max(range.from, start!), to }, { mayMatch })) {
    for (const { headers } of records) {
      const [id, offset] =
        `${Buffer.from(headers.findLast(({ key }) => key === SOURCE_OFFSET_HEADER)?.value ?? '')}`.split(' ');
      if (id === topicId) next = Math.max(next, Number(offset) + 1);
    }
  }
  return next;
}

/** A mirror may have copied some more records before the leader knew of the promotion. */
async function identicalTo({ source, target }: Clusters, range: ReadRange): Promise<number> {
  const [start] = await requireOffsets(target, [range], 'earliest');
  const ours = oneByOne(recordsIn(target, { ...range, from: Math.max(range.from, start!) }, {}));
  let next = range.from;
  for await (const theirs of oneByOne(recordsIn(source, range))) {
    const { value: own } = await ours.next();
    if (own?.offset !== theirs.offset || digestOf(own) !== digestOf(theirs)) break;
    next = theirs.offset + 1;
  }
  await ours.return();
  return next;
}

async function* recordsIn(
  client: KafkaClient,
  range: ReadRange,
  options: ReadOptions = COMMITTED,
): AsyncGenerator<readonly ReadRecord[]> {
  for await (const { records, problem } of readPartitions(client, [range], options)) {
    if (problem !== undefined) throw new Error(problem);
    if (records.length > 0) yield records;
  }
}

async function* oneByOne(pieces: AsyncIterable<readonly ReadRecord[]>): AsyncGenerator<ReadRecord, void> {
  for await (const records of pieces) yield* records;
}
