/**
 * Two clusters race to take over from a lost one while their brokers crash, and one wins. Then the lost cluster
 * returns. Until it is reopened, it must reject all writes and leave its backup alone, which the successor deletes.
 */

import { backupApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { imageOf } from '../cluster/node-image.ts';
import { SimulatedBackup } from '../cluster/simulated-backup.ts';
import { Violation } from '../raft-oracle.ts';
import { SimulatedTime } from '../simulated-clock.ts';
import { killBrokers, takeOver } from './heirs.ts';
import { type SharedStage, StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 60_000;
const ANSWER_MS = 10_000;
const KEPT_MS = 20_000;
/** Long enough for several backup rounds. */
const WATCHED_MS = 5_000;
const RECORDS = 12;

export async function takenOver(seed: number): Promise<void> {
  const time = new SimulatedTime();
  const backup = new SimulatedBackup(time, {
    seed,
    properties: { 'remote.storage.url': 's3://backups/prod' },
    overrides: { 'backup.interval.ms': 300, 'backup.keep.deleted.ms': KEPT_MS },
    latencyMs: 10,
    faultEveryMs: undefined,
    excludedTopic: undefined,
  });
  const stage: SharedStage = { time, backup };
  const old = new StoryCluster(seed, [1, 1, 1], {}, stage);
  await old.form();
  await old.createTopic(TOPIC);
  for (let i = 0; i < RECORDS; i++)
    await old.append(TOPIC, old.random.bytes(500), STEP_MS, 'A record is not acknowledged');
  await time.runFor(3_000);
  const { clusterId } = imageOf(old.nodes[0]!)!;
  for (const node of old.nodes) node.crash(old.random, true);

  const heirs = [new StoryCluster(seed + 1, [1, 1, 1], {}, stage), new StoryCluster(seed + 2, [1, 1, 1], {}, stage)];
  for (const heir of heirs) await heir.form();
  const isWinner = await heirs[0]!.settle(
    Promise.all(heirs.map(async (heir) => (await Promise.all([takeOver(heir, clusterId), killBrokers(heir)]))[0])),
    2 * STEP_MS,
    'Nobody takes over',
  );
  if (isWinner.filter((each) => each).length !== 1) throw new Violation(`${isWinner} took over from one cluster`);
  const heir = heirs[isWinner.indexOf(true)]!;

  for (const node of old.nodes) node.start();
  const before = contentOf(backup, clusterId);
  const untilMs = time.now + WATCHED_MS;
  const refused = await old.settle(tryToWrite(old, untilMs), STEP_MS, 'The old cluster does not come back');
  if (refused === 0) throw new Violation('The old cluster answers nobody');
  await old.retry(() => read(old), STEP_MS, 'The old cluster lets nobody read');
  const after = contentOf(backup, clusterId);
  if (before.size !== after.size || [...before].some(([key, content]) => after.get(key) !== content)) {
    throw new Violation('The old cluster touches its backup');
  }

  heir.oracle.restored(heir.groupIdOf(TOPIC)!, RECORDS);
  await heir.append(TOPIC, Buffer.from('new'), STEP_MS, 'The successor accepts no records');
  const isLeft = (): boolean => [...contentOf(backup, clusterId).keys()].some((key) => !key.includes('/owners/'));
  // An idle cluster creates no recovery points, so the old backup would not expire.
  const write = async (): Promise<true | undefined> => {
    await heir.append(TOPIC, Buffer.from('more'), STEP_MS, 'The successor accepts no records');
    await time.runFor(1_000);
    return isLeft() ? undefined : true;
  };
  for (let rounds = 0; (await write()) === undefined; rounds++) {
    if (rounds === 120) throw new Violation('The backup of the old cluster stays forever');
  }

  const reopen = async (): Promise<true | undefined> => {
    const answer = await old.client.ask(backupApi, 0, { command: 'reopen', options: Buffer.from('{}') }, ANSWER_MS);
    old.client.switchBroker();
    return answer?.errorCode === ErrorCode.NONE ? true : undefined;
  };
  await old.retry(reopen, STEP_MS, 'The old cluster cannot be reopened');
  await old.append(TOPIC, Buffer.from('again'), STEP_MS, 'The reopened cluster accepts no records');
  await old.until(isLeft, STEP_MS, 'The old cluster has no backup any more');
}

/** Returns the number of rejected writes. */
async function tryToWrite(cluster: StoryCluster, untilMs: number): Promise<number> {
  const { client, time } = cluster;
  const records = encodeRecordBatch([{ timestamp: time.wallMs(), value: Buffer.from('too late') }]);
  const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }];
  let refused = 0;
  while (time.now < untilMs || refused === 0) {
    for (const { port } of cluster.nodes) {
      const connection = await client.connect(port);
      const body = { acks: -1, timeoutMs: 1_000, topicData };
      const answer = await connection?.request(produceApi, 8, body, 2_000).catch(() => undefined);
      connection?.close();
      const partition = answer?.responses[0]?.partitionResponses[0];
      if (partition?.errorCode === ErrorCode.NONE) throw new Violation('The old cluster takes a record');
      if (partition?.errorCode === ErrorCode.POLICY_VIOLATION) refused++;
    }
    await client.sleep(20);
  }
  return refused;
}

async function read(cluster: StoryCluster): Promise<true | undefined> {
  const leader = cluster.leaderOf(TOPIC);
  const connection = leader && (await cluster.client.connect(leader.port));
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 5_000 }];
  const body = {
    maxWaitMs: 50,
    minBytes: 1,
    maxBytes: 5_000,
    topics: [{ topic: TOPIC, partitions }],
    forgottenTopicsData: [],
  };
  const answer = await connection?.request(fetchApi, 11, body, ANSWER_MS);
  connection?.close();
  return (answer?.responses[0]?.partitions[0]?.records?.length ?? 0) > 0 ? true : undefined;
}

/** Excludes the holds of other clusters. */
function contentOf({ bucket }: SimulatedBackup, clusterId: string): ReadonlyMap<string, Uint8Array> {
  const keys = bucket.keys().filter((key) => key.startsWith(`prod/${clusterId}/`) && !key.includes('/holds/'));
  return new Map(keys.map((key) => [key, bucket.contentOf(key)!]));
}
