/**
 * A partition tells a retry from other records with the same sequence, also when its leader has the producer from a
 * checkpoint, from a snapshot transfer or from a restored backup.
 */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import type { BatchOptions } from '../../../../src/kafka-protocol/records.ts';
import { MapObjectStore } from '../../../fakes/map-object-store.ts';
import { writeBackup } from '../../../support/write-backup.ts';
import { imageOf } from '../../cluster/node-image.ts';
import { Violation } from '../../raft-oracle.ts';
import { restore } from '../restored-cluster.ts';
import { StoryCluster } from '../story-cluster.ts';
import { STEP_MS } from './kafkajs-stage.ts';
import { expectCode, WireClient } from './wire-client.ts';

const TOPIC = 'digests';
/** Together more than a WAL holds. */
const FILLERS = 40;
const FILLER_BYTES = 50_000;
const REMEMBERED_BATCHES = 5;
const SETTLED_MS = 1_500;
const PROPERTIES = { 'auto.leader.rebalance.enable': 'false', 'replica.lag.time.max.ms': '1000' };

interface Original {
  readonly batch: BatchOptions;
  readonly offset: number;
}

export async function rememberedDigests(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, PROPERTIES);
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await sameBytesLater(cluster);
  await delayedCopy(cluster);
  await afterCheckpoint(cluster);
  await afterSnapshotTransfer(cluster);
  await afterRestore(cluster, new StoryCluster(seed + 1, undefined, PROPERTIES));
}

/** Equal bytes with another sequence are another record. */
async function sameBytesLater(cluster: StoryCluster): Promise<void> {
  const client = await clientOf(cluster);
  const producer = await client.newProducer();
  for (const [baseSequence, value] of ['on', 'off', 'on'].entries()) {
    const { baseOffset } = await client.produce(TOPIC, value, { ...producer, baseSequence });
    if (baseOffset !== baseSequence) throw new Violation(`Record ${baseSequence} of on, off, on is at ${baseOffset}`);
  }
}

/** An old request arrives when its digest is forgotten. */
async function delayedCopy(cluster: StoryCluster): Promise<void> {
  const { batch } = await writeOriginal(cluster);
  const client = await clientOf(cluster);
  for (let baseSequence = 1; baseSequence <= REMEMBERED_BATCHES; baseSequence++) {
    expectCode('A later batch', await client.produce(TOPIC, 'later', { ...batch, baseSequence }), ErrorCode.NONE);
  }
  const before = await client.listEnd(TOPIC);
  await client.requestOrClose(produceApi, 7, client.produceRequest(TOPIC, 'original', batch));
  if ((await client.listEnd(TOPIC)).offset !== before.offset) throw new Violation('A delayed copy is stored again');
}

async function afterCheckpoint(cluster: StoryCluster): Promise<void> {
  const original = await writeOriginal(cluster);
  await fill(cluster);
  for (const node of cluster.nodes) node.crash(cluster.random, true);
  await cluster.form();
  await expectRemembered(cluster, original, 'a checkpoint');
}

async function afterSnapshotTransfer(cluster: StoryCluster): Promise<void> {
  const away = cluster.nodes.find((node) => node !== cluster.leaderOf(TOPIC))!;
  away.crash(cluster.random, false);
  const original = await writeOriginal(cluster);
  await fill(cluster);
  away.start();
  await cluster.until(() => (away.driver?.metrics.catchUpsInstalled ?? 0) > 0, STEP_MS, 'No snapshot is transferred');
  await cluster.moveLeader(TOPIC, away);
  await expectRemembered(cluster, original, 'a snapshot transfer');
}

async function afterRestore(lost: StoryCluster, heir: StoryCluster): Promise<void> {
  const original = await writeOriginal(lost);
  const store = new MapObjectStore('s3://backups');
  const written = writeBackup(lost.leaderOf(TOPIC)!.driver!, { store, startedMs: lost.time.wallMs() });
  await lost.settle(written, STEP_MS, 'No backup');
  for (const [key, { content }] of store.objects) heir.backups.change(key, content);
  await heir.form();
  await heir.retry(() => restore(heir), STEP_MS, 'The backup is not restored');
  const isComplete = (): boolean => heir.nodes.every((node) => imageOf(node)?.restored?.isComplete === true);
  await heir.until(isComplete, STEP_MS, 'The restore does not end');
  heir.oracle.restored(heir.groupIdOf(TOPIC)!, original.offset + 1);
  await expectRemembered(heir, original, 'a restore');
}

async function fill(cluster: StoryCluster): Promise<void> {
  for (let left = FILLERS; left > 0; left--) {
    await cluster.append(TOPIC, Buffer.alloc(FILLER_BYTES), STEP_MS, 'A record is not acknowledged');
  }
}

async function clientOf(cluster: StoryCluster): Promise<WireClient> {
  await cluster.until(() => cluster.leaderOf(TOPIC) !== undefined, STEP_MS, 'There is no leader');
  await cluster.time.runFor(SETTLED_MS);
  return new WireClient(cluster, cluster.random.pick(cluster.nodes.filter(({ state }) => state === 'running')));
}

async function writeOriginal(cluster: StoryCluster): Promise<Original> {
  const client = await clientOf(cluster);
  const batch = { ...(await client.newProducer()), baseSequence: 0 };
  const result = await client.produce(TOPIC, 'original', batch);
  expectCode('A first batch', result, ErrorCode.NONE);
  return { batch, offset: result.baseOffset };
}

async function expectRemembered(cluster: StoryCluster, { batch, offset }: Original, event: string): Promise<void> {
  const client = await clientOf(cluster);
  const retry = await client.produce(TOPIC, 'original', batch);
  expectCode(`A retry after ${event}`, retry, ErrorCode.NONE);
  if (retry.baseOffset !== offset) throw new Violation(`A retry after ${event} is stored again`);
  const other = await client.produce(TOPIC, 'imposter', batch);
  expectCode(`Another record after ${event}`, other, ErrorCode.NONE);
  if (other.baseOffset <= offset) throw new Violation(`Another record after ${event} is taken for a retry`);
}
