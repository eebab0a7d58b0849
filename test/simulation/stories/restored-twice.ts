/** Two clusters are restored in turn from one backup. A producer of the first keeps writing to the second. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { MapObjectStore } from '../../fakes/map-object-store.ts';
import { writeBackup } from '../../support/write-backup.ts';
import { Violation } from '../raft-oracle.ts';
import { WireClient } from './kafkajs/wire-client.ts';
import { restore } from './restored-cluster.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 60_000;
const PRODUCE_VERSION = 9;

export async function restoredTwice(seed: number): Promise<void> {
  const store = new MapObjectStore('s3://backups');
  const lost = new StoryCluster(seed);
  await lost.form();
  await lost.createTopic(TOPIC);
  await lost.append(TOPIC, Buffer.from('old'), STEP_MS, 'A record is not acknowledged');
  const written = writeBackup(lost.leaderOf(TOPIC)!.driver!, { store, startedMs: lost.time.wallMs() });
  await lost.settle(written, STEP_MS, 'The backup is not written');

  const survivor = await (await restoreFrom(store, seed + 1)).newProducer();
  const client = await restoreFrom(store, seed + 2);
  const producers = [await client.newProducer(), survivor];
  for (const [index, producer] of producers.entries()) {
    const answer = await client.produce(TOPIC, `${index}`, { ...producer, baseSequence: 0 }, PRODUCE_VERSION);
    if (answer.errorCode === ErrorCode.NONE && answer.baseOffset === index + 1) continue;
    throw new Violation(
      `Producer ${producer.producerId} gets error ${answer.errorCode} and offset ${answer.baseOffset}`,
    );
  }
}

async function restoreFrom(store: MapObjectStore, seed: number): Promise<WireClient> {
  const cluster = new StoryCluster(seed);
  for (const [key, { content }] of store.objects) cluster.backups.change(key, content);
  await cluster.form();
  await cluster.retry(() => restore(cluster), STEP_MS, 'The backup is not restored');
  await cluster.until(() => cluster.leaderOf(TOPIC) !== undefined, STEP_MS, 'The topic gets no leader');
  cluster.oracle.restored(cluster.groupIdOf(TOPIC)!, 1);
  await cluster.time.runFor(5_000);
  return new WireClient(cluster, cluster.leaderOf(TOPIC)!, { apiVersions: 3 });
}
