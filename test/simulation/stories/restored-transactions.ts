/**
 * A plain, compacted or tiered topic is backed up while producers commit and abort transactions with offsets. Captures
 * and markers are slow, so recovery points catch transactions in every state. After a restore, each transaction must be
 * complete or absent, and committed offsets must match the output.
 */

import { decodeMetadataState } from '../../../src/broker/cluster/metadata/metadata-state-codec.ts';
import { restoreApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../src/kafka-protocol/internal-topics.ts';
import { decodePoint, encodePoint } from '../../../src/modules/bucket/point.ts';
import { END_SERVICE } from '../../../src/modules/transactions/transaction-messages.ts';
import { confirmRetention } from '../cluster/confirm-retention.ts';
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
  // A topic restore uses the newest recovery point, which must be consistent to guarantee whole transactions.
  for (let waitedMs = 0; !isNewestEven(backup.snapshot()!); waitedMs += 100) {
    if (waitedMs > STEP_MS) throw new Violation('No recovery point is consistent');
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
    if (only !== undefined) await heir.settle(expectWarning(heir, objects), STEP_MS, 'The backup is not checked');
    const restored = ask(heir, only === undefined ? 'start' : 'startTopic', only);
    const { mayTearTransactions } = await heir.settle(restored, STEP_MS, 'The backup is not restored');
    if (mayTearTransactions === true)
      throw new Violation('A consistent recovery point is reported to tear transactions');
    await heir.step(confirmRetention(heir.client));
    await heir.settle(
      topic.readRestored(heir.client, only === undefined),
      STEP_MS,
      'What is restored cannot be read to the end',
    );
  }
}

function newestPoint(objects: ReadonlyMap<string, Uint8Array>) {
  const key = [...objects.keys()]
    .filter((each) => each.includes('/points/'))
    .sort()
    .at(-1)!;
  return { key, point: decodePoint(objects.get(key)!) };
}

function isNewestEven(objects: ReadonlyMap<string, Uint8Array>): boolean {
  return newestPoint(objects).point.gaps.length === 0;
}

/** Temporarily gives the newest recovery point a gap in the topic or in a coordinator's partition. */
async function expectWarning(heir: StoryCluster, objects: ReadonlyMap<string, Uint8Array>): Promise<void> {
  const { key, point } = newestPoint(objects);
  const name = heir.random.pick([TRANSACTIONAL, TRANSACTION_STATE_TOPIC]);
  const { topicId } = decodeMetadataState(point.metadata).topics.get(name)!;
  const gaps = [{ topicId, partition: 0, completeUntilMs: 0, reason: 'It has no leader that answers' }];
  heir.backups.change(key, encodePoint({ ...point, gaps }));
  const { mayTearTransactions } = await ask(heir, 'checkTopic', TRANSACTIONAL);
  if (mayTearTransactions !== true)
    throw new Violation(`There is no warning for a recovery point with a gap in ${name}`);
  heir.backups.change(key, objects.get(key)!);
}

async function ask(
  { client }: StoryCluster,
  command: 'start' | 'startTopic' | 'checkTopic',
  topic: string | undefined,
): Promise<{ readonly mayTearTransactions?: boolean }> {
  const options = Buffer.from(JSON.stringify({ from: 's3://backups', topic }));
  for (;;) {
    const answer = await client.ask(restoreApi, 0, { command, options }, STEP_MS);
    if (answer?.errorCode === ErrorCode.INVALID_REQUEST) throw new Violation(`${answer.errorMessage}`);
    const result = answer?.errorCode === ErrorCode.NONE ? JSON.parse(Buffer.from(answer.result).toString()) : undefined;
    if (result?.isDone) return result;
    client.switchBroker();
  }
}
