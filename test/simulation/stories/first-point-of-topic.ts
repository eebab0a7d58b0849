/**
 * Two new topics get more than one object of records before their first recovery point, which must contain all of the
 * smaller topic. The larger one is uploaded from its end, and no recovery point is consistent until it is complete.
 */

import { backupApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster } from './backed-up-stage.ts';
import type { StoryCluster } from './story-cluster.ts';

const STEP_MS = 60_000;

interface Status {
  readonly isDone: boolean;
  readonly point: { readonly isEven: boolean };
  readonly incomplete: readonly { readonly topic: string }[];
}

export async function firstPointOfTopic(seed: number): Promise<void> {
  const { cluster } = await formBackedUpCluster(seed, {}, 3_600_000);
  await backUpNow(cluster);
  for (const [topic, records] of Object.entries({ smaller: 10, larger: 30 })) {
    await cluster.createTopic(topic);
    for (let left = records; left > 0; left--) {
      await cluster.append(topic, cluster.random.bytes(10_000), STEP_MS, 'A record is not acknowledged');
    }
  }
  const { point, incomplete } = await backUpNow(cluster);
  if (`${incomplete.map(({ topic }) => topic)}` !== 'larger') {
    throw new Violation(`The point lacks the first records of ${JSON.stringify(incomplete)}`);
  }
  if (point.isEven) throw new Violation('A point that lacks records is called consistent');
  await cluster.time.runFor(20_000);
  if (!(await backUpNow(cluster)).point.isEven) throw new Violation('The first records are not uploaded');
}

function backUpNow(cluster: StoryCluster): Promise<Status> {
  const { client } = cluster;
  const ask = async (): Promise<Status | undefined> => {
    const answer = await client.ask(backupApi, 0, { command: 'now', options: Buffer.from('{}') }, 10_000);
    client.switchBroker();
    if (answer?.errorCode !== ErrorCode.NONE) return undefined;
    const status = JSON.parse(Buffer.from(answer.result).toString()) as Status;
    return status.isDone ? status : undefined;
  };
  return cluster.retry(ask, STEP_MS, 'There is no new point');
}
