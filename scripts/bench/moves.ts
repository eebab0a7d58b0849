/**
 * `tsx scripts/bench/moves.ts`: produce latency during reassignments, on at least four brokers. Each round replaces the
 * leader replica of every partition. Rounds alternate with idle phases, so that noise affects both.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../../src/cli/connection-options.ts';
import { positiveNumber, wholeNumber } from '../../src/cli/option-values.ts';
import { movePartitions } from '../../src/client/admin/move-partitions.ts';
import type { KafkaClient } from '../../src/client/kafka-client.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { fill } from '../../test/support/clients/fill.ts';
import { type Lane, LeaderLanes } from '../../test/support/clients/leader-lanes.ts';
import { createTopic, leadersOf, RETRY_BACKOFF_MS } from '../../test/support/clients/raw-client.ts';
import { Histogram } from './histogram.ts';
import { openLoop } from './open-loop.ts';

const TOPIC = 'bench-moves';
const PARTITIONS = 8;
const TOPIC_GIGABYTES = 2;
const RECORDS_PER_SECOND = 400;
const WARM_UP_MS = 20_000;

const options = addConnectionOptions(new Command('moves'))
  .option('--rounds <N>', `each moves ${TOPIC_GIGABYTES} GB`, wholeNumber(1), 5)
  .option('--rest <SECONDS>', 'how long to measure before each round', positiveNumber, 20)
  .parse()
  .opts<ConnectionOptions & { rounds: number; rest: number }>();
const server = options.bootstrapServer[0]!;

/** Open loop. A record counts from when it was due, with its retries. */
async function measure(name: string, all: Histogram, during: Promise<unknown>): Promise<void> {
  const records = encodeRecordBatch([{ timestamp: Date.now(), value: Buffer.alloc(1024, 'x') }]);
  const lanes: Lane[] = [];
  const leaders = await LeaderLanes.open(await leadersOf(server, TOPIC), {
    topic: TOPIC,
    onLane: (lane) => lanes.push(lane),
    onFailure: (error) => console.error(error),
  });
  const waits = new Histogram();
  const send = async (index: number, dueMs: number): Promise<void> => {
    const body = { acks: -1, timeoutMs: 30_000, topicData: [{ name: TOPIC, partitionData: [{ index, records }] }] };
    for (;;) {
      const { connection } = lanes.find(({ partitions }) => partitions.includes(index)) ?? lanes[0]!;
      const { errorCode } = (await connection.request(produceApi, 7, body)).responses[0]!.partitionResponses[0]!;
      if (errorCode === 0) {
        for (const histogram of [waits, all]) histogram.record(performance.now() - dueMs);
        return;
      }
      leaders.refused(errorCode);
      await sleep(RETRY_BACKOFF_MS);
    }
  };
  let isOver = false;
  void during.then(() => {
    isOver = true;
  });
  const sent: Promise<void>[] = [];
  while (!isOver) {
    const second = { perSecond: RECORDS_PER_SECOND, total: RECORDS_PER_SECOND };
    await openLoop(second, (index, dueMs) => sent.push(send(index % PARTITIONS, dueMs)));
  }
  await Promise.all(sent);
  leaders.close();
  report(name, waits);
}

function report(name: string, waits: Histogram): void {
  const figures = Object.entries(waits.quantiles()).map(([key, ms]) => `${key.slice(0, -2)} ${ms.toFixed(1)} ms`);
  console.log(`${name}, ${waits.count / RECORDS_PER_SECOND} s: ${figures.join(', ')}`);
}

async function rotate(client: KafkaClient): Promise<void> {
  const { brokers, topics } = await client.metadata([TOPIC]);
  const targets = topics[0]!.partitions.map(({ partitionIndex, replicaNodes }) => {
    const free = brokers.find(({ nodeId }) => !replicaNodes.includes(nodeId));
    if (free === undefined) throw new Error('Four brokers are needed: ./cluster.sh start --nodes 4');
    return { partitionIndex, replicas: [...replicaNodes.slice(1), free.nodeId] };
  });
  await movePartitions(client, TOPIC, targets);
}

await withClient(options, async (client) => {
  if ((await client.metadata(null)).topics.every(({ name }) => name !== TOPIC)) {
    const leaders = await createTopic(server, { name: TOPIC, partitions: PARTITIONS, replicationFactor: 3 });
    await fill({ ...leaders, topic: TOPIC }, TOPIC_GIGABYTES * 1e9);
  }
  await measure('warming up', new Histogram(), sleep(WARM_UP_MS));
  const [resting, moving] = [new Histogram(), new Histogram()];
  for (let round = 0; round < options.rounds; round++) {
    await measure('at rest', resting, sleep(options.rest * 1000));
    await measure(`moving ${TOPIC_GIGABYTES} GB`, moving, rotate(client));
  }
  report('all rest', resting);
  report(`all ${options.rounds * TOPIC_GIGABYTES} GB`, moving);
});
