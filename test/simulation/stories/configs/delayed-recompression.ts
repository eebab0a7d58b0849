/** While a batch is in the recompression thread, others arrive, configs change, leaders move and transactions end. */
import { Codec } from '../../../../src/kafka-protocol/compression.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { incrementalAlterConfigsApi } from '../../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { claimedCodec } from '../../../../src/kafka-protocol/record-batch.ts';
import { ledgerRecord } from '../../cluster/transactions/transaction-ledger.ts';
import { Violation } from '../../raft-oracle.ts';
import type { SimulatedThread } from '../../simulated-thread.ts';
import { playScenes, type TransactionScene } from '../transaction-scene.ts';
import { batchOf, newProducer, send } from './codec-batches.ts';

export function delayedRecompression(seed: number): Promise<void> {
  const scenes = { overtaken, deposed, abortedMeanwhile, oversizedRetry, deadThread };
  return playScenes(seed, scenes, { properties: { 'compression.type': 'lz4' } });
}

/** Neither a batch that has the topic's codec nor one that arrives after a switch to `producer` needs the thread. */
async function overtaken(scene: TransactionScene): Promise<void> {
  const codecs: unknown[] = [];
  scene.cluster.oracle.onAppended = (_group, offset, bytes) => {
    codecs[offset] = claimedCodec(bytes);
  };
  const connection = await scene.connect(scene.name);
  const resume = threadOf(scene).stall();
  const sent = [
    send(connection, scene.name, batchOf(1, Codec.snappy)),
    send(connection, scene.name, batchOf(2, Codec.lz4)),
  ];
  await scene.pause();
  await configure(scene, { 'compression.type': 'producer' });
  sent.push(send(connection, scene.name, batchOf(3, Codec.none)));
  await scene.pause();
  resume();
  for (const each of sent) await scene.expect('A pipelined batch', each.then(codeOf));
  await scene.expectValues([1, 2, 3]);
  scene.cluster.oracle.onAppended = undefined;
  if (codecs.join() !== [Codec.lz4, Codec.lz4, Codec.none].join()) throw new Violation(`The codecs are ${codecs}`);
}

/** The leader returns with the batch still in its thread, after the producer went on at another leader. */
async function deposed(scene: TransactionScene): Promise<void> {
  const first = scene.cluster.leaderOf(scene.name)!;
  const resume = threadOf(scene).stall();
  const abandoned = send(await scene.connect(scene.name), scene.name, batchOf(1, Codec.none));
  await scene.pause();
  await scene.moveLeader(scene.name, scene.cluster.nodes.find((node) => node !== first)!);
  const connection = await scene.connect(scene.name);
  for (const value of [1, 2])
    await scene.expect('A retry', send(connection, scene.name, batchOf(value, Codec.none)).then(codeOf));
  await scene.moveLeader(scene.name, first);
  resume();
  await abandoned;
  await scene.expectValues([1, 2]);
}

/** An older client keeps its epoch after an abort, so the batch would join its next transaction. */
async function abortedMeanwhile(scene: TransactionScene): Promise<void> {
  const producer = await scene.producer({ isRenewing: false });
  await scene.write(producer, 1);
  const resume = threadOf(scene).stall();
  const options = { ...producer.identity, baseSequence: 1, isTransactional: true };
  const abandoned = send(await scene.connect(scene.name), scene.name, batchOf(2, Codec.none, options), scene.name);
  await scene.pause();
  await scene.abort(producer);
  await scene.pause();
  const written = producer.write(0, [ledgerRecord(3)]);
  await scene.pause(300);
  resume();
  await abandoned;
  await scene.expect('The next transaction', written);
  await scene.commit(producer);
  await scene.expectValues([3]);
}

/** The first try is stored, or still in flight. With the new config, its retry would be too large. */
async function oversizedRetry(scene: TransactionScene): Promise<void> {
  const { cluster, name } = scene;
  const producer = await newProducer(cluster);
  const batch = (baseSequence: number) => batchOf(baseSequence, Codec.lz4, { ...producer, baseSequence }, 5_000);
  const connection = await scene.connect(name);
  await scene.expect('The first batch', send(connection, name, batch(0)).then(codeOf));
  const resume = threadOf(scene).stall();
  const sent = [send(connection, name, batchOf(7, Codec.none)), send(connection, name, batch(1))];
  await scene.pause();
  await configure(scene, { 'compression.type': 'uncompressed', 'max.message.bytes': '2000' });
  sent.push(send(connection, name, batch(1)), send(connection, name, batch(0)));
  const fresh = send(connection, name, batch(2));
  for (const node of cluster.nodes) node.slowDiskMs = 200;
  await scene.pause();
  resume();
  const offsets = (await Promise.all(sent)).map(({ baseOffset }) => baseOffset);
  for (const node of cluster.nodes) node.slowDiskMs = 0;
  if (offsets.join() !== '1,2,2,0') throw new Violation(`Two batches and two retries get the offsets ${offsets}`);
  await scene.expect('A new batch', fresh.then(codeOf), ErrorCode.MESSAGE_TOO_LARGE);
  await scene.expectValues([0, 7, 1]);
}

/** Producers do not notice one death. After two, no batch may be stored ahead of the retry of the rejected one. */
async function deadThread(scene: TransactionScene): Promise<void> {
  const connection = await scene.connect(scene.name);
  const thread = threadOf(scene);
  for (const [deaths, errorCode] of [
    [2, ErrorCode.NOT_ENOUGH_REPLICAS],
    [1, ErrorCode.NONE],
  ] as const) {
    const resume = thread.stall();
    thread.deaths = deaths;
    const sent = [batchOf(1, Codec.none), batchOf(2, Codec.lz4)].map((each) => send(connection, scene.name, each));
    await scene.pause();
    resume();
    for (const each of sent) await scene.expect(`A batch after ${deaths} deaths`, each.then(codeOf), errorCode);
  }
  await scene.expectValues([1, 2]);
}

function threadOf({ cluster, name }: TransactionScene): SimulatedThread {
  return cluster.leaderOf(name)!.recompressionThread!;
}

async function configure(scene: TransactionScene, values: Readonly<Record<string, string>>): Promise<void> {
  const configs = Object.entries(values).map(([name, value]) => ({ name, configOperation: 0, value }));
  const body = { resources: [{ resourceType: 2, resourceName: scene.name, configs }], validateOnly: false };
  const answer = scene.cluster.client.ask(incrementalAlterConfigsApi, 1, body);
  await scene.expect(
    'A change of configs',
    answer.then((each) => each!.responses[0]!.errorCode),
  );
  await scene.pause();
}

function codeOf({ errorCode }: { readonly errorCode: number }): number {
  return errorCode;
}
