/** Consumers replay more tiered partitions of one broker than its cache has chunks. */
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { iterateBatches } from '../../../../src/kafka-protocol/record-batch.ts';
import type { SimulatedBucket } from '../../simulated-object-store.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { expectWithin, type LargeStage } from './large-stage.ts';

const TOPIC = 'wide';
const PARTITIONS = Array.from({ length: 12 }, (_, at) => at);
const BATCHES = 16;
const CONFIGS = { 'remote.storage.enable': 'true', 'segment.bytes': '16000', 'local.retention.bytes': '0' };
const TIERING_MS = 300_000;
const REPLAY_MS = 300_000;
const DOWNLOADED_MAX = 1.5;

/** Resolves to the average number of batches in the Fetch responses of each consumer. */
export async function checkWideReplay(stage: LargeStage, bucket: SimulatedBucket): Promise<number[]> {
  const { random } = stage;
  const node = random.pick(stage.nodes);
  await stage.createTopic(
    TOPIC,
    PARTITIONS.map(() => [node]),
    CONFIGS,
  );
  await Promise.all(PARTITIONS.map((partition) => fill(stage, partition)));
  const machines = PARTITIONS.map((partition) => stage.machineOn(node, TOPIC, partition)!);
  const isTiered = (): boolean => machines.every(({ log }) => log.localStartOffset > 0 && log.segments.length <= 1);
  await stage.until(isTiered, TIERING_MS, () => 'The partitions of a wide topic are not in the bucket');
  let downloadedBytes = 0;
  const topicId = stage.topicIdOf(TOPIC);
  bucket.onRead = (key, sizeBytes) => {
    if (key.includes('/tier/') && key.includes(topicId)) downloadedBytes += sizeBytes;
  };
  const consumers = random.pick([1, 3]);
  const shares = Array.from({ length: consumers }, (_, at) => PARTITIONS.filter((each) => each % consumers === at));
  const batchesPerFetch = await Promise.all(shares.map((share) => replay(stage, node, share)));
  const sizeBytes = machines.flatMap(({ tier }) => tier.extents).reduce((sum, extent) => sum + extent.sizeBytes, 0);
  expectWithin('A replay has downloaded', downloadedBytes, sizeBytes, DOWNLOADED_MAX);
  return batchesPerFetch;
}

async function fill(stage: LargeStage, partition: number): Promise<void> {
  for (let count = 0; count < BATCHES; count++)
    await stage.append(TOPIC, partition, [{ value: 'x'.repeat(stage.random.between(1_000, 2_500)) }]);
}

/**
 * Each Fetch asks for all of a broker's partitions that have not ended. A slow consumer outwaits the cache between two of
 * them. It follows the partitions that the controller moves meanwhile.
 */
async function replay(stage: LargeStage, first: SimulatedNode, share: readonly number[]): Promise<number> {
  const positions = new Map(share.map((partition) => [partition, 0]));
  const client = stage.newClient();
  let node = first;
  let connection = (await client.connect(node.port))!;
  const handlingMs = stage.random.pick([0, 0, 1_000]);
  let fetches = 0;
  const poll = async (): Promise<boolean> => {
    const leaders = [...positions.keys()].flatMap((partition) => stage.leaderOf(TOPIC, partition) ?? []);
    if (leaders.length > 0 && !leaders.includes(node)) {
      connection.close();
      node = leaders[0]!;
      connection = (await client.connect(node.port))!;
    }
    const partitions = [...positions].map(([partition, fetchOffset]) => ({
      partition,
      fetchOffset,
      partitionMaxBytes: 3_000,
    }));
    const request = { maxWaitMs: 100, minBytes: 1, topics: [{ topic: TOPIC, partitions }], forgottenTopicsData: [] };
    const { responses } = await connection.request(fetchApi, 12, request);
    fetches++;
    let hasRecords = false;
    for (const { partitionIndex, records } of responses[0]!.partitions) {
      for (const { lastOffset } of iterateBatches(records ?? new Uint8Array(0))) {
        hasRecords = true;
        if (lastOffset + 1 < BATCHES) positions.set(partitionIndex, lastOffset + 1);
        else positions.delete(partitionIndex);
      }
    }
    if (hasRecords) await stage.sleep(handlingMs);
    return positions.size === 0;
  };
  await stage.until(
    poll,
    REPLAY_MS,
    () => `A replay of tiered partitions stands at offsets ${[...positions.values()]}`,
  );
  connection.close();
  return (share.length * BATCHES) / fetches;
}
