/** Work that moves a whole topic to or from a bucket, and is interrupted at even steps. */
import type { RaftGroup } from '../../../../src/raft/raft-group.ts';
import { METADATA_GROUP_ID } from '../../../../src/std/brands.ts';
import { Violation } from '../../raft-oracle.ts';
import type { SimulatedBucket } from '../../simulated-object-store.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { type Configs, expectWithin, type LargeStage } from './large-stage.ts';

/** Too large for the backup's packs, so each object with these records names their topic. */
const VALUE_BYTES = 5_000;
const OUTAGE_MS = 3_000;
export const FINISH_MS = 600_000;

export interface BucketWork {
  readonly name: string;
  readonly topic: string;
  readonly bucket: SimulatedBucket;
  /** Multiplies the bucket's latency until the last interruption. */
  readonly slowness: number;
  readonly sizeBytes: number;
  /** All brokers crash after six sevenths of the size, so work that then starts over moves 1.86 times as much. */
  readonly movedMax: number;
  movedBytes(): number;
  isDone(): boolean;
}

export interface FilledTopic {
  readonly topicId: string;
  readonly replicas: number;
  readonly sizeBytes: number;
  readonly endOffset: number;
}

interface Filling {
  readonly batches: number;
  readonly recordsPerBatch?: number;
  readonly configs?: Configs;
  readonly afterBatch?: (topic: FilledTopic) => Promise<void>;
}

/** Creates one partition, with records that cannot be compressed. */
export async function fillTopic(stage: LargeStage, topic: string, filling: Filling): Promise<FilledTopic> {
  const { batches, recordsPerBatch = 1, configs, afterBatch } = filling;
  const replicas = stage.random.shuffle(stage.nodes).slice(0, 3);
  await stage.createTopic(topic, [replicas], { 'segment.bytes': '100000', ...configs });
  const filled = (): FilledTopic => {
    const endOffset = Math.max(...stage.nodes.map((node) => stage.machineOn(node, topic)?.log.endOffset ?? 0));
    return {
      topicId: stage.topicIdOf(topic),
      replicas: replicas.length,
      sizeBytes: endOffset * VALUE_BYTES,
      endOffset,
    };
  };
  for (let count = 0; count < batches; count++) {
    const records = Array.from({ length: recordsPerBatch }, () => ({ value: stage.random.bytes(VALUE_BYTES) }));
    await stage.append(topic, 0, records);
    await afterBatch?.(filled());
  }
  return filled();
}

export async function finishInterrupted(stage: LargeStage, work: BucketWork): Promise<void> {
  const { name, bucket, sizeBytes, movedBytes, isDone } = work;
  const interruptions = interruptionsOf(stage, work);
  const stuck = (): string => `${name} has moved ${movedBytes()} bytes for a size of ${sizeBytes}, and is not finished`;
  bucket.faults.slowness = work.slowness;
  for (const [count, interrupt] of interruptions.entries()) {
    const dueBytes = (sizeBytes * (count + 1)) / (interruptions.length + 1);
    await stage.until(() => movedBytes() >= dueBytes || isDone(), FINISH_MS, stuck);
    await interrupt();
  }
  bucket.faults.slowness = 1;
  await stage.until(isDone, FINISH_MS, stuck);
  if (movedBytes() === 0) throw new Violation(`${name} has finished, but none of its bytes were counted`);
  expectWithin(`${name} has moved`, movedBytes(), sizeBytes, work.movedMax);
}

function interruptionsOf(stage: LargeStage, { topic, bucket }: BucketWork): (() => Promise<unknown>)[] {
  const ofLeader = (groupOn: (node: SimulatedNode) => RaftGroup | undefined): (() => Promise<unknown>)[] => {
    const findLeader = async (): Promise<SimulatedNode> => {
      const leader = (): SimulatedNode | undefined => stage.nodes.find((node) => groupOn(node)?.isReady);
      await stage.until(
        () => leader() !== undefined,
        FINISH_MS,
        () => 'No leader is elected',
      );
      return leader()!;
    };
    const transfer = async (): Promise<void> => {
      const leader = await findLeader();
      const group = groupOn(leader)!;
      const others = group.membership.voters.filter(({ brokerId }) => brokerId !== leader.brokerId);
      if (others.length > 0) await group.transferLeadership(stage.random.pick(others).brokerId);
    };
    return [transfer, async () => stage.restart(await findLeader())];
  };
  const outage = async (): Promise<void> => {
    bucket.faults.unavailable = true;
    await stage.sleep(OUTAGE_MS);
    bucket.faults.unavailable = false;
  };
  return [
    ...stage.random.shuffle([
      ...ofLeader((node) => stage.groupOn(node, topic)),
      ...ofLeader((node) => node.driver?.get(METADATA_GROUP_ID)),
      outage,
    ]),
    () => Promise.all(stage.nodes.map((node) => stage.restart(node))),
  ];
}
