/** What still runs while `flotilla recover` does, and what its plan says. */
import { commitOffsets, committedOffsets } from '../../../../src/client/admin/group-positions.ts';
import { type Assignment, runGroupMember } from '../../../../src/client/consumer/run-group-member.ts';
import { groupsToRewind } from '../../../../src/client/operations/recover-cluster.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { StoreRetiredError } from '../../../../src/raft/identity/store-claim.ts';
import { TransactionalProducer } from '../../cluster/transactions/transactional-producer.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { TRANSACTION_PROPERTIES } from '../transaction-stage.ts';
import { clientOf, dryRun, expectSame, GROUP, recoverAll, STEP_MS, TOPIC, write } from './recovery-stage.ts';

/** Two frozen brokers are declared lost, and thaw with a request in their sockets. */
export async function thawedMajority(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, TRANSACTION_PROPERTIES);
  const { time, random } = cluster;
  const lost = cluster.nodes.slice(1);
  cluster.ignoreHistory();
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await cluster.moveLeader(TOPIC, lost[0]!);
  await write(cluster, 'kept', 3);
  const connection = await cluster.step(cluster.client.connect(lost[0]!.port));
  await time.runFor(random.between(500, 1_000));
  for (const node of lost) node.pause();
  const records = encodeRecordBatch([{ timestamp: time.wallMs(), value: Buffer.from('pending') }]);
  const body = { acks: -1, timeoutMs: STEP_MS, topicData: [{ name: TOPIC, partitionData: [{ index: 0, records }] }] };
  const pending = connection!.request(produceApi, 7, body, STEP_MS).catch(() => undefined);
  // With odd seeds the operator is as quick as can be.
  await time.runFor(seed % 2 === 1 ? 1_300 : 5_000);
  await recoverAll(cluster, [2, 3]);
  cluster.onFailed = (node, error) => {
    node.crash(random, false);
    return lost.includes(node) && error instanceof StoreRetiredError;
  };
  for (const node of lost) {
    // Marking the directory as retired then takes longer than a commit.
    node.slowDiskMs = 20;
    node.resume();
  }
  const errorCode = (await cluster.step(pending))?.responses[0]?.partitionResponses[0]?.errorCode;
  if (errorCode === ErrorCode.NONE) throw new Violation('A broker that was declared lost acknowledges a record');
  await cluster.until(() => lost.every(({ state }) => state === 'down'), STEP_MS, 'The lost brokers keep running');
}

/**
 * A consumer that does not check leader epochs has read records that are lost. With odd seeds it has committed them,
 * and with even ones only its position and an open transaction are ahead.
 */
export async function consumerDuringRecovery(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, TRANSACTION_PROPERTIES);
  const { time, random, client } = cluster;
  const place = { topic: TOPIC, partition: 0 };
  cluster.ignoreHistory();
  await cluster.form();
  await cluster.createTopic(TOPIC, [], [3]);
  await write(cluster, 'lost', 10);
  await cluster.step(commitOffsets(clientOf(cluster), GROUP, [{ ...place, offset: seed % 2 === 1 ? 10 : 0 }]));
  const producer = new TransactionalProducer({
    client,
    transactionalId: GROUP,
    topic: TOPIC,
    timeoutMs: STEP_MS,
    isRenewing: false,
  });
  if (seed % 2 === 0) {
    await cluster.step(producer.init(STEP_MS));
    expectSame(
      'The pending offset',
      await cluster.step(producer.commitPosition({ groupId: GROUP, offset: 10 })),
      ErrorCode.NONE,
    );
  }
  cluster.nodes[2]!.wipe(random);
  await time.runFor(5_000);
  let position: number | undefined;
  const consume = ({ committed, revoked }: Assignment): Promise<boolean> => {
    position = committed.get(`${TOPIC}-0`);
    return new Promise((resolve) => revoked.addEventListener('abort', () => resolve(false)));
  };
  const { signal } = new AbortController();
  const consumer = {
    group: GROUP,
    topics: [TOPIC],
    signal,
    outlastsOutages: true,
    consume,
    onProblem: () => undefined,
  };
  runGroupMember(clientOf(cluster), consumer).catch((error: unknown) => cluster.fail(error));
  await cluster.until(() => position !== undefined, STEP_MS, 'The consumer does not join');
  position = 10;

  const planned = await cluster.step(
    dryRun(clientOf(cluster), [3]).then((plan) => groupsToRewind(clientOf(cluster), plan)),
  );
  expectSame('The dry run', planned, [
    { group: GROUP, partitions: [{ ...place, offset: 0 }], members: 1, isRewound: false },
  ]);
  await recoverAll(cluster, [3]);
  if (seed % 2 === 0) await cluster.step(producer.end(true));
  await write(cluster, 'new', 15);
  await time.runFor(5_000);
  expectSame('The position of the consumer', position, 0);
  expectSame('The committed offsets', await cluster.step(committedOffsets(clientOf(cluster), GROUP)), [
    { ...place, offset: 0 },
  ]);
}

/** The survivor has crashed too, so it has not applied its log. A retried batch in that log takes no offset. */
export async function crashedSurvivor(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { time, random, nodes } = cluster;
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await write(cluster, 'kept', 5);
  const batch = encodeRecordBatch([{ timestamp: time.wallMs() }], { producerId: 7, producerEpoch: 0, baseSequence: 0 });
  for (const _ of ['first', 'retry']) await cluster.appendBatch(TOPIC, batch, STEP_MS, 'A batch is not acknowledged');
  await write(cluster, 'last', 1);
  await time.runFor(1_000);
  for (const node of nodes) node.crash(random, true);
  nodes[0]!.start();
  await cluster.until(() => nodes[0]!.state === 'running', STEP_MS, 'The survivor does not start');
  const { partitions } = await cluster.step(dryRun(clientOf(cluster), [2, 3]));
  expectSame('The end offset in the plan', partitions[0]?.endOffset, 7);
}
