/**
 * A cluster is backed up while producers commit and abort, with offsets, in a topic that is plain, compacted or tiered.
 * Its captures and markers are slow, so that points meet transactions in every state. In clusters that are restored
 * from it each transaction is whole or not there, and groups are where their output ends.
 */

import { decodePoint } from '../../../src/backup/point.ts';
import { END_SERVICE } from '../../../src/broker/transactions/transaction-messages.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { restoreApi } from '../../../src/kafka-protocol/messages/restore.ts';
import { SimulatedBackup } from '../cluster/simulated-backup.ts';
import { OFTEN_COMPACTED, TRANSACTIONAL } from '../cluster/transactions/transactional-topic.ts';
import { Violation } from '../raft-oracle.ts';
import { SimulatedTime } from '../simulated-clock.ts';
import { StoryCluster } from './story-cluster.ts';
import { intercept, STEP_MS, startTransactions, TRANSACTION_PROPERTIES } from './transaction-stage.ts';

const TIERED = { 'remote.storage.enable': 'true', 'segment.bytes': '2000', 'local.retention.bytes': '0' };

export async function restoredTransactions(seed: number): Promise<void> {
  const time = new SimulatedTime();
  const backup = new SimulatedBackup(time, {
    seed,
    properties: { 'remote.storage.url': 's3://backups/prod' },
    overrides: { 'backup.interval.ms': 700, 'remote.log.manager.task.interval.ms': 300 },
    latencyMs: 10,
    faultEveryMs: undefined,
    excludedTopic: undefined,
  });
  const old = new StoryCluster(seed, undefined, TRANSACTION_PROPERTIES, { time, backup });
  const { random, client } = old;
  await old.form();
  for (const node of old.nodes) {
    intercept(node, async (service, send) => {
      if (service === END_SERVICE) await client.sleep(random.pick([0, 0, 0, 400]));
      if (service === 'backup.capture') await client.sleep(random.pick([0, 30, 250]));
      return send();
    });
  }
  const topic = startTransactions(old, [{}, OFTEN_COMPACTED, TIERED][seed % 3]!);
  await time.runFor(5_000);
  // A single topic comes from the newest point, and only an even one promises whole transactions.
  for (let waitedMs = 0; !isNewestEven(backup.snapshot()!); waitedMs += 100) {
    if (waitedMs > STEP_MS) throw new Violation('No point is even');
    await time.runFor(100);
  }
  const ofTopic = backup.snapshot()!;
  await time.runFor(3_000);
  const ofCluster = backup.snapshot()!;
  await old.settle(topic.stop(), STEP_MS, 'The last transactions do not end');

  for (const [objects, only] of [[ofCluster], [ofTopic, TRANSACTIONAL]] as const) {
    const heir = new StoryCluster(seed + 1, undefined, TRANSACTION_PROPERTIES);
    for (const [key, content] of objects) heir.backups.change(key, content);
    await heir.form();
    await heir.settle(restore(heir, only), STEP_MS, 'The backup is not restored');
    await heir.settle(
      topic.readRestored(heir.client, only === undefined),
      STEP_MS,
      'What is restored can not be read to the end',
    );
  }
}

function isNewestEven(objects: ReadonlyMap<string, Uint8Array>): boolean {
  const points = [...objects.keys()].filter((key) => key.includes('/points/')).sort();
  return decodePoint(objects.get(points.at(-1)!)!).gaps.length === 0;
}

async function restore({ client }: StoryCluster, topic: string | undefined): Promise<void> {
  const options = Buffer.from(JSON.stringify({ from: 's3://backups', topic }));
  for (;;) {
    const answer = await client.ask(
      restoreApi,
      0,
      { command: topic === undefined ? 'start' : 'startTopic', options },
      STEP_MS,
    );
    if (answer?.errorCode === ErrorCode.INVALID_REQUEST) throw new Violation(`${answer.errorMessage}`);
    if (answer?.errorCode === ErrorCode.NONE && JSON.parse(Buffer.from(answer.result).toString()).isDone) return;
    client.switchBroker();
  }
}
