/**
 * A topic has LogAppendTime and one day of retention. Its leader's clock jumps by 40 days, the leader changes, and the
 * cluster is down for two days. Timestamps must stay correct, and no record may expire early. Records from before the
 * downtime must then expire, even from the active segment.
 */

import type { Connection } from '../../../src/client/connection.ts';
import { listOffsetsApi } from '../../../src/kafka-protocol/messages/list-offsets.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { imageOf } from '../cluster/node-image.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'topic';
const CONFIGS = [
  { name: 'message.timestamp.type', value: 'LogAppendTime' },
  { name: 'retention.ms', value: '86400000' },
];
const ROUND_MS = 500;
const PROPERTIES = { 'log.retention.check.interval.ms': `${ROUND_MS}` };
const DAY_MS = 86_400_000;
const STEP_MS = 20_000;
const ANSWER_MS = 3_000;
const EARLIEST = -2;
/** Each machine's clock is off by up to two seconds in either direction. */
const OFF_MAX_MS = 4_100;
/** The time until a broker trusts the majority over its own clock. */
const DOUBT_MS = 1_000;

export async function wrongClocks(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, [1, 1, 1], PROPERTIES);
  const { nodes, random, time } = cluster;
  await cluster.form();
  await cluster.createTopic(TOPIC, CONFIGS);
  const isCommitted = (): boolean => nodes.every((node) => imageOf(node)?.clusterTimeMs !== undefined);
  await cluster.until(isCommitted, STEP_MS, 'No time is committed');
  let lastMs = await append(cluster);
  await time.runFor(3_000);
  const nextMs = await append(cluster);
  if (nextMs - lastMs < 2_900)
    throw new Violation(`Three seconds later a record is only ${nextMs - lastMs} ms younger`);

  const liar = cluster.leaderOf(TOPIC)!;
  liar.jumpClock(random.pick([-40, 40]) * DAY_MS);
  lastMs = await append(cluster);
  await time.runFor(4 * ROUND_MS);
  const transferred = cluster.replicaOf(liar, TOPIC)?.transferLeadership();
  if (transferred !== undefined) await cluster.settle(transferred, STEP_MS, 'The leadership does not move');
  await cluster.until(
    () =>
      cluster.leaderOf(
        TOPIC,
        nodes.filter((node) => node !== liar),
      ) !== undefined,
    STEP_MS,
    'Nobody takes over',
  );
  const afterMs = await append(cluster);
  if (afterMs < lastMs) throw new Violation(`The time of records goes back from ${lastMs} to ${afterMs}`);
  await time.runFor(4 * ROUND_MS);
  if ((await startOf(cluster)) !== 0) throw new Violation('Records of a minute ago are deleted');

  for (const node of nodes) node.crash(random, random.chance(0.5));
  time.leap(2 * DAY_MS);
  for (const node of nodes) node.start();
  await append(cluster);
  await startsAt(cluster, 4, 'Records of two days ago are not deleted');
  await time.runFor(4 * ROUND_MS);
  if ((await startOf(cluster)) !== 4) throw new Violation('A record of a moment ago is deleted');
  time.leap(2 * DAY_MS);
  await startsAt(cluster, 5, 'The last record of an idle topic is not deleted');
}

/** Appends a record, and checks and returns its timestamp. */
async function append(cluster: StoryCluster): Promise<number> {
  const { time } = cluster;
  const records = encodeRecordBatch([{ timestamp: 1, value: Buffer.from('value') }]);
  const partitionData = [{ index: 0, records }];
  const body = { acks: -1, timeoutMs: ANSWER_MS, topicData: [{ name: TOPIC, partitionData }] };
  let fromMs = 0;
  const stampMs = await cluster.retry(
    () => {
      fromMs = time.wallMs();
      return ask(cluster, async (connection) => {
        const answer = await connection.request(produceApi, 7, body, ANSWER_MS);
        const { errorCode, logAppendTimeMs } = answer.responses[0]!.partitionResponses[0]!;
        return errorCode === 0 ? logAppendTimeMs : undefined;
      });
    },
    STEP_MS,
    'A record is not acknowledged',
  );
  const isRight = stampMs! >= fromMs - OFF_MAX_MS && stampMs! <= time.wallMs() + OFF_MAX_MS + DOUBT_MS;
  if (!isRight) throw new Violation(`A record appended at ${fromMs} says ${stampMs}`);
  return stampMs!;
}

async function startsAt(cluster: StoryCluster, offset: number, otherwise: string): Promise<void> {
  const isThere = async (): Promise<true | undefined> => ((await askStart(cluster)) === offset ? true : undefined);
  await cluster.retry(isThere, STEP_MS, otherwise);
}

function startOf(cluster: StoryCluster): Promise<number | undefined> {
  return cluster.retry(() => askStart(cluster), STEP_MS, 'Nobody knows the log start');
}

function askStart(cluster: StoryCluster): Promise<number | undefined> {
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: EARLIEST }] }];
  return ask(cluster, async (connection) => {
    const answer = await connection.request(listOffsetsApi, 5, { replicaId: -1, isolationLevel: 0, topics }, ANSWER_MS);
    const { errorCode, offset } = answer.topics[0]!.partitions[0]!;
    return errorCode === 0 ? offset : undefined;
  });
}

/** Undefined without a leader or an answer. */
async function ask<T>(
  cluster: StoryCluster,
  request: (connection: Connection) => Promise<T | undefined>,
): Promise<T | undefined> {
  const leader = cluster.leaderOf(TOPIC);
  const connection = leader === undefined ? undefined : await cluster.client.connect(leader.port);
  if (connection === undefined) return undefined;
  try {
    return await request(connection);
  } finally {
    connection.close();
  }
}
