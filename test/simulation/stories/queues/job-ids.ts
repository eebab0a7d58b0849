/** Job ids through failovers, late requests, moves, a recovery and a restore. */

import { movePartitions } from '../../../../src/client/admin/move-partitions.ts';
import { OWN_BROKERS } from '../../../../src/client/feature-level.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { encodeIdClaims } from '../../../../src/kafka-protocol/id-claims.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { openQueueOn } from '../../../../src/queue/open-queue.ts';
import type { OpenQueue, StoredJob } from '../../../../src/queue/queue.d.cts';
import { FLOOR_LEVEL } from '../../../../src/std/feature-level.ts';
import { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { formBackedUpCluster } from '../backed-up-stage.ts';
import { clientOf, expectSame, recoverAll, valuesIn } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { DELAYS, JOBS, QueueStage, STEP_MS } from './queue-stage.ts';
import { restoreInto } from './recovered-queues.ts';

const HOUR_MS = 3_600_000;

export function openJobs(
  cluster: StoryCluster,
  process = new WorkerProcess(cluster.client.options),
): Promise<OpenQueue> {
  return cluster.step(openQueueOn(process.newMachine(), { brokers: process.brokers, topic: JOBS }));
}

/** Two processes add the same jobs while leaders lose power and responses get lost. Each job has one winner. */
async function idsThroughFailovers(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, {}, DELAYS);
  const processes = [0, 1].map(() => new WorkerProcess(cluster.client.options));
  const queues = [await openJobs(cluster, processes[0]), await openJobs(cluster, processes[1])];
  const calls: Promise<StoredJob[]>[] = [];
  const addSome = (): void => {
    const round = calls.length / 2;
    for (const [at, { add }] of queues.entries())
      calls.push(add([`shared ${round}`, `own ${round} ${at}`].map((value) => ({ id: value, value }))));
  };
  const killLeader = async (): Promise<void> => {
    const { leader } = stage;
    await stage.failOver();
    leader.start();
  };
  const reset = (): void => {
    for (const process of processes) process.resetConnections();
  };
  for (const fault of cluster.random.shuffle([killLeader, killLeader, reset, reset])) {
    const group = cluster.replicaOf(stage.leader, JOBS)!;
    const before = group.commitIndex;
    addSome();
    await cluster.until(() => group.commitIndex > before + 1, STEP_MS, 'The jobs do not reach the leader');
    await fault();
    addSome();
    await cluster.step(Promise.all(calls));
    await cluster.time.runFor(2_000);
  }
  const values = await valuesIn(cluster, JOBS);
  const results = await Promise.all(calls);
  expectSame('The number of jobs', [values.length, new Set(values).size], Array(2).fill(1.5 * calls.length));
  expectSame('The winners', results.flat().filter(({ isDuplicate }) => !isDuplicate).length, values.length);
  expectSame(
    'The reported jobs',
    results.map((both) => both.map(({ offset }) => values[offset])),
    results.map((_, at) => [`shared ${at >> 1}`, `own ${at >> 1} ${at % 2}`]),
  );
}

/** The producer has sent the batch's other job again, so a copy must not be stored once the id is free. */
async function lateBatchWithTakenId(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster);
  const jobIds = encodeIdClaims([
    { index: 0, hash: Buffer.alloc(12), runAtMs: undefined, windowMs: 0, replaces: false },
  ]);
  const send = async (producerId: number): Promise<number | undefined> => {
    const job = { timestamp: cluster.time.wallMs() };
    const records = encodeRecordBatch([job, job], { producerId, producerEpoch: 0, baseSequence: 0 });
    const topicData = [{ topicId: stage.source().topicId, partitionData: [{ index: 0, records, jobIds }] }];
    const { responses } = await stage.ask(stage.leader, produceApi, { acks: -1, timeoutMs: STEP_MS, topicData });
    return responses[0]?.partitionResponses[0]?.errorCode;
  };
  expectSame('The errors', [await send(1), await send(2)], [ErrorCode.NONE, ErrorCode.DUPLICATE_RESOURCE]);
  await stage.work([0, 1], 'accept');
  expectSame('The error of the late copy', await send(2), ErrorCode.INVALID_PRODUCER_EPOCH);
  expectSame('The error of a new batch', await send(3), ErrorCode.NONE);
}

async function idsOnOlderCluster(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  for (const node of cluster.nodes) node.highestFeatureLevel = FLOOR_LEVEL - 1;
  await QueueStage.form(cluster);
  const { add, setSchedule } = await openJobs(cluster);
  await cluster.step(add({ value: 'plain' }));
  for (const call of [() => add({ id: 'a', value: 'a' }), () => setSchedule({ id: 'a', everyMs: HOUR_MS })]) {
    const message = await cluster.step(call().then(String, (error: Error) => error.message));
    expectSame(`The version in "${message}"`, message.includes(OWN_BROKERS), true);
  }
  expectSame('The jobs', await valuesIn(cluster, JOBS), ['plain']);
}

/** Free ids leave the memory of every replica, also if the leader that took them has gone. */
async function freeIdsAreSwept(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, {}, DELAYS);
  await takeIds(stage);
  const { leader } = stage;
  await stage.failOver();
  leader.start();
  await stage.work([3], 'accept');
  const sizes = (): number[] => cluster.machinesOf(JOBS).map(({ jobs }) => jobs.ids.size);
  await cluster.until(() => `${sizes()}` === '2,2,2', STEP_MS, 'The replicas keep free ids, or drop taken ones');
}

async function idsMoveAndRestart(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, {}, DELAYS);
  await takeIds(stage);
  const joined = await cluster.join();
  await cluster.step(movePartitions(clientOf(cluster), JOBS, [{ partitionIndex: 0, replicas: [joined.brokerId] }]));
  await cluster.until(() => stage.leader === joined, STEP_MS, 'The new replica does not lead');
  await cluster.step(joined.stop());
  joined.start();
  await expectIds(cluster);
}

async function idsAfterLostMajority(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = new QueueStage(cluster);
  await cluster.form();
  await takeIds(await stage.open({}, DELAYS));
  cluster.ignoreHistory();
  for (const node of cluster.nodes.slice(1)) node.wipe(cluster.random);
  await cluster.time.runFor(3_000);
  await recoverAll(cluster, [2, 3]);
  await expectIds(cluster);
}

async function idsAfterRestore(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed);
  await takeIds(await new QueueStage(cluster).open({}, DELAYS));
  await cluster.time.runFor(2_500);
  await expectIds((await restoreInto(new StoryCluster(seed + 1), backup)).cluster);
}

const HOLDERS = [
  { id: 'finished', value: '' },
  { id: 'in its window', value: '', idWindowMs: HOUR_MS },
  { id: 'in a block', value: '', delayMs: HOUR_MS },
  { id: 'waiting', value: '' },
];

async function takeIds(stage: QueueStage): Promise<void> {
  const { cluster } = stage;
  const queue = await openJobs(cluster);
  await cluster.step(queue.add(HOLDERS));
  await cluster.step(queue.setSchedule({ id: 'daily', everyMs: 24 * HOUR_MS }));
  await cluster.step(queue.close());
  await stage.work([0, 1], 'accept');
  await cluster.time.runFor(500);
}

async function expectIds(cluster: StoryCluster): Promise<void> {
  const queue = await openJobs(cluster);
  const results = await cluster.step(queue.add(HOLDERS));
  expectSame(
    'The offsets',
    results.map(({ offset }) => offset),
    [4, 1, 2, 3],
  );
  expectSame('The schedules', (await cluster.step(queue.schedules())).length, 1);
}

export const ID_STORIES = {
  freeIdsAreSwept,
  idsAfterLostMajority,
  idsAfterRestore,
  idsMoveAndRestart,
  idsOnOlderCluster,
  idsThroughFailovers,
  lateBatchWithTakenId,
};
