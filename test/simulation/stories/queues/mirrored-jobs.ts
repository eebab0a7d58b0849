/** A worker reads a mirrored topic from its start, across gaps of billions of offsets and a sparse batch. */
import { gapBatches } from '../../../../src/kafka-protocol/copied-batches.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { writeBatchHeader } from '../../../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { MIRROR_CONFIG } from '../../../../src/std/mirror-configs.ts';
import { SOURCE_TOPIC_ID } from '../../cluster/mirror/mirror-plan.ts';
import { QUEUE_GROUP } from '../../cluster/queues/queue-plan.ts';
import { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { toolAt } from '../problems-at.ts';
import { expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { JOBS, STEP_MS } from './queue-stage.ts';

const [FIRST, SECOND, END] = [2 ** 32 + 5, 2 ** 33, 2 ** 34];

export async function mirroredJobs(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  await cluster.createTopic(JOBS, [{ name: MIRROR_CONFIG.topicId, value: SOURCE_TOPIC_ID }]);
  const timestamp = cluster.time.wallMs();
  const sparse = (baseOffset: number): Uint8Array => {
    const bytes = encodeRecordBatch(['a', 'b'].map((key) => ({ timestamp, key: Buffer.from(key), value: null })));
    const times = { baseTimestamp: timestamp, maxTimestamp: timestamp };
    writeBatchHeader(bytes, { baseOffset, recordCount: 2, lastOffsetDelta: 4, ...times });
    return bytes;
  };
  const records = Buffer.concat([
    ...gapBatches(0, FIRST),
    sparse(FIRST),
    ...gapBatches(FIRST + 5, SECOND),
    sparse(SECOND),
    ...gapBatches(SECOND + 5, END),
  ]);
  const topicData = [{ name: JOBS, partitionData: [{ index: 0, records, mirrorOf: SOURCE_TOPIC_ID }] }];
  const request = { api: produceApi, maxVersion: 9, body: { acks: -1, timeoutMs: STEP_MS, topicData } };
  await cluster.step(toolAt(cluster, cluster.leaderOf(JOBS)!).askLeader(JOBS, 0, request));

  const ran: number[] = [];
  await cluster.step(
    new WorkerProcess(cluster.client.options).start({ topic: JOBS }, ({ offset }) => ran.push(offset)),
  );
  const isFinished = (): boolean =>
    cluster.machinesOf(JOBS).every(({ shares }) => shares.groups.get(QUEUE_GROUP)?.startOffset === END);
  await cluster.until(isFinished, STEP_MS, 'The share group does not reach the end of a mirrored topic');
  expectSame('The offsets of the jobs that have run', ran, [FIRST, FIRST + 1, SECOND, SECOND + 1]);
}
