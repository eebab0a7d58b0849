/** Partition files go back into service without their WAL. */
import { RUNNING_SALVAGE_FILE } from '../../../../src/broker/salvage/checkpoint-copy.ts';
import { commitOffsets, committedOffsets } from '../../../../src/client/admin/group-positions.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { loseWal } from '../../cluster/recovery-operator.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { TransactionalProducer, toRecords } from '../../cluster/transactions/transactional-producer.ts';
import { whyUnsettled } from '../../cluster/why-unsettled.ts';
import { StoryCluster } from '../story-cluster.ts';
import { TRANSACTION_PROPERTIES } from '../transaction-stage.ts';
import { clientOf, dryRun, expectSame, GROUP, recoverAll, STEP_MS, TOPIC, valuesIn, write } from './recovery-stage.ts';

const COMMITTED = [{ topic: TOPIC, partition: 0, offset: 2 }];
/** Longer than a round of checkpoints. */
const CHECKPOINTED_MS = 35_000;

async function formCluster(seed: number, hasWalVolume = true): Promise<StoryCluster> {
  const cluster = new StoryCluster(seed, undefined, {
    ...TRANSACTION_PROPERTIES,
    'log.retention.check.interval.ms': '1000',
    ...(hasWalVolume && { 'wal.dir': 'wal' }),
  });
  cluster.ignoreHistory();
  await cluster.form();
  await cluster.createTopic(TOPIC);
  return cluster;
}

/** Each broker loses power a few times while it starts. */
async function startWithoutWal(cluster: StoryCluster, nodes: readonly SimulatedNode[]): Promise<void> {
  const { random, time } = cluster;
  for (const node of nodes) {
    cluster.damaged.add(node.brokerId);
    await cluster.step(loseWal(node));
    for (let left = random.below(3); left > 0; left--) {
      node.start();
      node.haltAfter = random.below(120);
      await time.runFor(500);
      node.crash(random, true);
    }
    node.start();
  }
  await cluster.until(() => nodes.every(({ state }) => state === 'running'), STEP_MS, 'A broker does not start');
  await time.runFor(random.between(500, 8_000));
}

/** Every replica has the records and votes again, also after a power loss. */
async function expectWhole(cluster: StoryCluster, expected: readonly string[]): Promise<void> {
  const { nodes, random } = cluster;
  const all = [...expected, ...(await write(cluster, 'after', 2))];
  const isWhole = (): boolean =>
    whyUnsettled(nodes, nodes.length) === undefined &&
    nodes.every(({ disk }) => disk.lookup(RUNNING_SALVAGE_FILE) === undefined);
  await cluster.until(isWhole, STEP_MS, 'The replicas are not repaired');
  for (const node of nodes) node.crash(random, true);
  cluster.damaged.clear();
  for (const node of nodes) node.start();
  for (const node of nodes) {
    await cluster.moveLeader(TOPIC, node);
    expectSame(`The records of broker ${node.brokerId}`, await valuesIn(cluster), all);
  }
}

/**
 * The brokers stop one after another, so the first lacks records. With even seeds, the WAL is in the data directory.
 */
export async function walsLostAfterStop(seed: number): Promise<void> {
  const cluster = await formCluster(seed, seed % 2 === 1);
  const [first, ...others] = cluster.random.shuffle(cluster.nodes);
  const expected = await write(cluster, 'early', 3);
  await cluster.step(commitOffsets(clientOf(cluster), GROUP, COMMITTED));
  await cluster.time.runFor(1_000);
  await cluster.step(first!.stop());
  expected.push(...(await write(cluster, 'late', 3)));
  await cluster.step(Promise.all(others.map((node) => node.stop())));

  await startWithoutWal(cluster, cluster.nodes);
  await recoverAll(cluster, []);
  expectSame('The committed offsets', await cluster.step(committedOffsets(clientOf(cluster), GROUP)), COMMITTED);
  await expectWhole(cluster, expected);
}

/** The files continue after the last checkpoint, with transactions and an idempotent batch. */
export async function walsLostInCrash(seed: number): Promise<void> {
  const cluster = await formCluster(seed);
  const { time, random, client, nodes } = cluster;
  const producer = new TransactionalProducer({
    client,
    transactionalId: GROUP,
    topic: TOPIC,
    timeoutMs: STEP_MS,
    isRenewing: false,
  });
  const transact = async (value: string, isCommitted?: boolean): Promise<void> => {
    await cluster.step(producer.write(0, [{ key: value, value }]));
    if (isCommitted !== undefined) await cluster.step(producer.end(isCommitted));
    await time.runFor(100);
  };
  const early = await write(cluster, 'early', 3);
  await cluster.step(commitOffsets(clientOf(cluster), GROUP, COMMITTED));
  await cluster.step(producer.init(STEP_MS));
  await transact('before');
  await time.runFor(CHECKPOINTED_MS);
  await transact('committed', true);
  await transact('aborted', false);
  await transact('again', true);
  await transact('open');
  // These fill more than a segment.
  const late = await write(cluster, 'late'.repeat(200), 12);
  const batch = encodeRecordBatch(toRecords([{ key: 'once', value: 'once' }], time.wallMs()), {
    producerId: 7,
    producerEpoch: 0,
    baseSequence: 0,
  });
  await cluster.appendBatch(TOPIC, batch, STEP_MS, 'A batch is not acknowledged');
  await time.runFor(200);
  await cluster.step(random.pick(cluster.machinesOf(TOPIC)).log.writeOutNow());
  for (const node of nodes) node.crash(random, false);

  await startWithoutWal(cluster, nodes);
  await recoverAll(cluster, []);
  await cluster.appendBatch(TOPIC, batch, STEP_MS, 'A retry is not acknowledged');
  producer.restart();
  await cluster.step(producer.init(STEP_MS));
  await transact('next', true);
  expectSame('The committed offsets', await cluster.step(committedOffsets(clientOf(cluster), GROUP)), COMMITTED);
  await expectWhole(cluster, [...early, 'before', 'committed', 'again', ...late, 'once', 'next']);
}

/** The broker that kept its WAL is behind the files of the others with odd seeds, and ahead of them with even ones. */
export async function walsLostOnMajority(seed: number): Promise<void> {
  const cluster = await formCluster(seed);
  const { time, random, nodes } = cluster;
  const [intact, ...lost] = random.shuffle(nodes);
  const expected = await write(cluster, 'early', 3);
  await time.runFor(CHECKPOINTED_MS);
  if (seed % 2 === 1) await cluster.step(intact!.stop());
  expected.push(...(await write(cluster, 'late', 3)));
  await time.runFor(seed % 2 === 1 ? CHECKPOINTED_MS : 200);
  for (const node of nodes) node.crash(random, true);
  intact!.start();
  await startWithoutWal(cluster, lost);
  await recoverAll(cluster, []);
  await expectWhole(cluster, expected);
}

/**
 * Only one broker loses its WAL. It had acknowledged records together with a broker that is now down, and must not
 * elect the third, which lacks them. Its files are the only ones of another topic.
 */
export async function walLostOnMinority(seed: number): Promise<void> {
  const cluster = await formCluster(seed);
  const { time, random } = cluster;
  const [behind, holder, victim] = random.shuffle(cluster.nodes) as [SimulatedNode, SimulatedNode, SimulatedNode];
  await cluster.createTopic('single', [], [victim.brokerId]);
  const single = await write(cluster, 'single', 3, 'single');
  await time.runFor(CHECKPOINTED_MS);
  await cluster.step(behind.stop());
  const expected = await write(cluster, 'late', 3);
  for (const node of [holder, victim]) node.crash(random, true);
  behind.start();
  await startWithoutWal(cluster, [victim]);
  await time.runFor(10_000);
  expectSame('The leader', cluster.leaderOf(TOPIC)?.brokerId, undefined);
  holder.start();
  await time.runFor(5_000);
  await recoverAll(cluster, []);
  expectSame('The topic with one replica', await valuesIn(cluster, 'single'), single);
  await expectWhole(cluster, expected);
}

/** The WALs are lost at the moment when compaction's sources are deleted. The copy must not name those. */
export async function walsLostInCompaction(seed: number): Promise<void> {
  const cluster = await formCluster(seed);
  const { time, random, nodes } = cluster;
  const [holder] = nodes;
  await cluster.createTopic('state', [], [1]);
  for (const value of ['old', 'new']) {
    await cluster.appendBatch(
      'state',
      encodeRecordBatch(toRecords([{ key: 'a', value }], time.wallMs())),
      STEP_MS,
      'A record is not acknowledged',
    );
  }
  await time.runFor(CHECKPOINTED_MS);
  const { logPath } = cluster.machinesOf('state')[0]!.log.segments[0]!;
  await cluster.configure('state', { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1' });
  await cluster.until(() => holder!.disk.lookup(logPath) === undefined, STEP_MS, 'The topic is not compacted');
  for (const node of nodes) node.crash(random, false);
  await startWithoutWal(cluster, nodes);
  await recoverAll(cluster, []);
  expectSame('The compacted topic', await valuesIn(cluster, 'state'), ['new']);
  await expectWhole(cluster, []);
}

/** The WALs are lost at the moment when retention deletes a segment from a full disk. */
export async function walsLostWithoutSpace(seed: number): Promise<void> {
  const cluster = await formCluster(seed);
  const { time, random, nodes } = cluster;
  const { disk } = nodes[0]!;
  await cluster.createTopic('single', [{ name: 'segment.bytes', value: '8000' }], [1]);
  const values = await write(cluster, 'long'.repeat(200), 40, 'single');
  await time.runFor(CHECKPOINTED_MS);
  const { log } = cluster.machinesOf('single')[0]!;
  const { logPath } = log.segments[0]!;
  const { capacityBytes } = disk;
  disk.capacityBytes = disk.usedBytes;
  await cluster.configure('single', { 'retention.bytes': '16000' });
  await cluster.until(() => disk.lookup(logPath) === undefined, STEP_MS, 'Retention deletes nothing');
  const kept = values.slice(log.segments[0]!.baseOffset);
  for (const node of nodes) node.crash(random, false);
  disk.capacityBytes = capacityBytes;
  await startWithoutWal(cluster, nodes);
  await recoverAll(cluster, []);
  expectSame('The retained records', await valuesIn(cluster, 'single'), kept);
}

/** The volumes were only unmounted, and come back after the command has run. */
export async function walsFoundAgain(seed: number): Promise<void> {
  const cluster = await formCluster(seed);
  await cluster.time.runFor(2_000);
  const expected = await write(cluster, 'only-in-the-wal', 3);
  for (const node of cluster.nodes) node.crash(cluster.random, true);
  for (const node of cluster.nodes) {
    const { walDisk } = node;
    await cluster.step(loseWal(node));
    node.walDisk = walDisk;
    node.start();
  }
  await expectWhole(cluster, expected);
}

/** A partition without files is not called corrupt, and a salvaged record does not age from an old checkpoint. */
export async function walsLostWhileQuiet(seed: number): Promise<void> {
  const cluster = await formCluster(seed);
  const { time, random, nodes } = cluster;
  await cluster.createTopic('unused');
  const future = encodeRecordBatch([{ timestamp: 2 ** 50, value: Buffer.from('future') }]);
  await cluster.appendBatch(TOPIC, future, STEP_MS, 'A batch is not acknowledged');
  await time.runFor(4 * CHECKPOINTED_MS);
  const late = await write(cluster, 'late', 1);
  await time.runFor(200);
  await cluster.step(random.pick(cluster.machinesOf(TOPIC)).log.writeOutNow());
  for (const node of nodes) node.crash(random, false);

  await startWithoutWal(cluster, nodes);
  const { partitions } = await cluster.step(dryRun(clientOf(cluster), []));
  const unused = partitions.find(({ topic }) => topic === 'unused');
  expectSame('The plan of an unused partition', [unused?.damagedOn, unused?.hasNoFiles], [[], true]);
  await recoverAll(cluster, []);
  await cluster.configure(TOPIC, { 'retention.ms': `${3 * CHECKPOINTED_MS}` });
  await time.runFor(5_000);
  await expectWhole(cluster, ['future', ...late]);
}
