/** Restores a copy of a simulated backup into another cluster, and compares it record by record. */

import type { FoundCluster } from '../../../src/admin-api/restore.ts';
import type { MetadataImage } from '../../../src/broker/cluster/metadata/metadata-image.ts';
import { isMoving } from '../../../src/broker/cluster/metadata/metadata-image.ts';
import { decodeMetadataState } from '../../../src/broker/cluster/metadata/metadata-state-codec.ts';
import { storedBaseOffset, storedNextOffset, storedSizeBytes } from '../../../src/broker/partition/log/stored-batch.ts';
import { decodePartitionState } from '../../../src/broker/partition/partition-checkpoint.ts';
import { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { restoreApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { JOB_HEADER } from '../../../src/kafka-protocol/job-headers.ts';
import { topicHold } from '../../../src/modules/backup/restore/hold-names.ts';
import { HOLDS, type PartitionId, pointKey } from '../../../src/modules/bucket/backup-keys.ts';
import {
  decodePoint,
  firstOffset,
  type ObjectRange,
  type Point,
  type PointRow,
  restoredExtents,
} from '../../../src/modules/bucket/point.ts';
import { crc32c } from '../../../src/std/crc32c.ts';
import type { OffsetRange } from '../../../src/std/offset-range.ts';
import { expandPoint } from '../../support/expand-point.ts';
import { contentOf } from '../../support/write-backup.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from '../stories/story-cluster.ts';
import { COMBINED } from './combined/combined-plan.ts';
import type { CombinedTopic } from './combined/combined-topic.ts';
import { confirmRetention } from './confirm-retention.ts';
import { damagedBackup } from './damaged-backup.ts';
import { imageOf } from './node-image.ts';
import { DEAD_LETTERS } from './queues/queue-plan.ts';
import type { SchemaWorkload } from './schemas/schema-workload.ts';
import { TYPED } from './schemas/typed-records.ts';

const STEP_MS = 120_000;
const ANSWER_MS = 10_000;

/** `objects`: keys begin with the id of the cluster. Resolves with the number of replicas that were compared. */
export async function checkRestored(
  all: ReadonlyMap<string, Uint8Array>,
  seed: number,
  combined?: CombinedTopic,
  schemas?: SchemaWorkload,
): Promise<number> {
  const cluster = new StoryCluster(seed);
  const { nodes, backups, random, client } = cluster;
  const skipDamaged = random.chance(0.5);
  const objects = skipDamaged ? damagedBackup(all, random) : all;
  for (const [key, content] of objects) backups.change(key, content);
  expectDeadLetters(cluster);
  await cluster.form();
  const options = Buffer.from(
    JSON.stringify({ from: 's3://backups', replicationFactor: random.between(1, 3), skipDamaged }),
  );
  const run = async (command: 'check' | 'start'): Promise<FoundCluster> => {
    const ask = async (): Promise<FoundCluster | string | undefined> => {
      const answer = await client.ask(restoreApi, 0, { command, options }, ANSWER_MS);
      client.switchBroker();
      if (answer?.errorCode === ErrorCode.INVALID_REQUEST) return `${answer.errorMessage}`;
      return answer?.errorCode === ErrorCode.NONE ? resultIfDone(answer.result) : undefined;
    };
    const found = await cluster.retry(ask, STEP_MS, 'A restore does not start');
    if (typeof found === 'string') throw new Violation(`A backup cannot be restored: ${found}`);
    return found;
  };
  // The response to a retried start has no holes.
  const checked = skipDamaged && combined !== undefined ? await run('check') : undefined;
  const holes = checked === undefined || checked.isRepeat ? [] : checked.holes;
  await run('start');
  await cluster.step(confirmRetention(cluster.client));
  const isComplete = (): boolean => nodes.every((node) => imageOf(node)?.restored?.isComplete === true);
  await cluster.until(isComplete, STEP_MS, 'A restore does not end');
  const { restored } = imageOf(nodes[0]!)!;
  const folder = `${restored!.clusterId}/`;
  const number = `${restored!.point}`.padStart(12, '0');
  const point = decodePoint(objects.get(`${folder}points/${number}`)!);
  const objectOf = (name: string) => {
    const key = folder + name;
    if (!name.includes('/lists/')) return objects.get(key);
    // A damaged list of tiered storage costs no records: the restore finds the intact objects without it.
    return objects.get(key) === all.get(key) ? backups.contentOf(key) : all.get(key);
  };
  let compared = 0;
  for (const node of nodes) compared += await compare(cluster, node, expandPoint(point, objectOf), objectOf);
  const registry = imageOf(nodes[0]!)!.schemas;
  schemas?.ledger.checkRestored(registry);
  const typed = cluster.groupIdOf(TYPED);
  if (typed !== undefined && !(skipDamaged && registry.schemas.size === 0)) {
    const { driver } = nodes.find((node) => node.driver!.get(typed) !== undefined)!;
    schemas?.checkRecords((await cluster.step(contentOf(driver!, typed))).batches, registry);
  }
  const topic = imageOf(nodes[0]!)!.topics.get(COMBINED);
  if (combined !== undefined && topic !== undefined) {
    // The offsets of every replica were compared with the point.
    const rangeOf = (partition: number): OffsetRange => {
      const { groupId } = topic.partitions[partition]!;
      const { log } = nodes.map(({ driver }) => driver!.get(groupId)).find((group) => group !== undefined)!
        .stateMachine as PartitionStateMachine;
      return { from: log.startOffset, to: log.endOffset };
    };
    await cluster.settle(
      combined.checkCopy(client, COMBINED, rangeOf, holes),
      STEP_MS,
      'A restored topic cannot be read',
    );
  }
  return compared;
}

/** The restored cluster appends the dead letters that were due at the recovery point. */
function expectDeadLetters(cluster: StoryCluster): void {
  let isKnown = false;
  cluster.onReplica = (_, { groupId }, machine) => {
    if (!(machine instanceof PartitionStateMachine) || !machine.log.directory.includes(DEAD_LETTERS)) return;
    const { apply } = machine;
    machine.apply = (entry) => {
      if (!isKnown) cluster.oracle.restored(groupId, machine.log.endOffset);
      isKnown = true;
      return apply.call(machine, entry);
    };
  };
}

async function compare(
  cluster: StoryCluster,
  node: StoryCluster['nodes'][number],
  point: Point,
  objectOf: (key: string) => Uint8Array | undefined,
): Promise<number> {
  let compared = 0;
  const { topics } = imageOf(node)!;
  const rows = new Map(point.rows.map((row) => [`${row.topicId}-${row.partition}`, row]));
  const image = decodeMetadataState(point.metadata);
  for (const { name, topicId, isInternal, configs } of image.topics.values()) {
    const topic = topics.get(name);
    if (topic?.topicId !== topicId || `${[...topic.configs]}` !== `${[...configs]}`) {
      throw new Violation(`Topic ${name} is not restored as it was`);
    }
    for (const { partition, groupId } of topic.partitions) {
      // The cluster adds replicas to internal topics, and those are empty at first.
      const hasSettled = (): boolean => !isMoving(imageOf(node)!.topicById(topicId)!.partitions[partition]!);
      if (!hasSettled()) await cluster.until(hasSettled, STEP_MS, 'A restored partition does not get its new replicas');
      if (node.driver!.get(groupId) === undefined) continue;
      compared++;
      const read = contentOf(node.driver!, groupId);
      const content = await cluster.settle(read, STEP_MS, 'A restored replica cannot be read');
      const { logStartOffset, logEndOffset, compaction } = decodePartitionState(content.state);
      const row = rows.get(`${topicId}-${partition}`) ?? rowOfSource(image, { topicId, partition }, objectOf);
      const all = row === undefined || isInternal ? [] : restoredExtents(row);
      const contents = all.map((extent) => intactContent(extent, objectOf(extent.key)));
      const hole = contents.lastIndexOf(undefined);
      const bytes = contents.slice(hole + 1) as Uint8Array[];
      const who = `${name}-${partition} of point ${point.number} on broker ${node.brokerId}`;
      const end = row?.logEndOffset ?? 0;
      const first = row === undefined ? 0 : firstOffset(row);
      const start = hole === -1 ? first : (all[hole + 1]?.base ?? end);
      const { batches, ticks } = withoutTicks(content.batches, end);
      if (name === DEAD_LETTERS && logStartOffset === start && logEndOffset > end) {
        const backedUp = Buffer.concat(bytes);
        if (backedUp.equals(batches.subarray(0, backedUp.length))) continue;
      }
      if (logStartOffset !== start || logEndOffset !== end + ticks) {
        throw new Violation(`${who} has offsets ${logStartOffset} to ${logEndOffset} instead of ${start} to ${end}`);
      }
      // It is compacted again, and checked key by key.
      if (compaction.to > 0) continue;
      // Records below the log start may be missing, so compare only the suffix.
      if (
        !Buffer.concat(bytes)
          .subarray(-batches.length || Number.POSITIVE_INFINITY)
          .equals(batches)
      ) {
        throw new Violation(`${who} has other records than the backup`);
      }
    }
  }
  return compared;
}

/** Restored schedules go on ticking. This cuts off the jobs that they have added from offset `end` on. */
function withoutTicks(all: Uint8Array, end: number): { batches: Uint8Array; ticks: number } {
  let cut = all.length;
  let ticks = 0;
  for (let at = 0; at < all.length; at += storedSizeBytes(all, at)) {
    const base = storedBaseOffset(all, at);
    if (base < end || !Buffer.from(all.subarray(at, at + storedSizeBytes(all, at))).includes(JOB_HEADER.tick)) continue;
    cut = Math.min(cut, at);
    ticks += storedNextOffset(all, at) - base;
  }
  return { batches: all.subarray(0, cut), ticks };
}

/** The source row of a topic that was itself being restored at the recovery point. */
function rowOfSource(
  { restoredTopics }: MetadataImage,
  { topicId, partition }: PartitionId,
  objectOf: (key: string) => Uint8Array | undefined,
): PointRow | undefined {
  const topic = restoredTopics.get(topicId);
  if (topic?.isComplete !== false) return undefined;
  // The hold is released when that restore ends, which may be after the point.
  const held = decodePoint(objectOf(HOLDS + topicHold(topicId)) ?? objectOf(pointKey(topic.origin.point))!);
  return expandPoint(held, objectOf).rows.find((row) => row.topicId === topic.topicId && row.partition === partition);
}

/** Undefined: it is missing or damaged. */
function intactContent(
  { position, sizeBytes, checksum }: ObjectRange,
  object: Uint8Array | undefined,
): Uint8Array | undefined {
  const content = object?.subarray(position, position + sizeBytes);
  return content !== undefined && crc32c(content) === checksum ? content : undefined;
}

function resultIfDone(result: Uint8Array): FoundCluster | undefined {
  const found = JSON.parse(Buffer.from(result).toString()) as FoundCluster | { isDone: false };
  return found.isDone ? found : undefined;
}
