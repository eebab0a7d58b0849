/**
 * A session's requests name nothing, so the broker alone must notice what happens to its partitions: a backlog that
 * does not fit into one response, an error that ends, and a topic that is deleted and created again.
 */

import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { ClientSession, type PartitionAnswer } from '../../../support/clients/client-session.ts';
import { Violation } from '../../raft-oracle.ts';
import { RackStage, STEP_MS } from './rack-stage.ts';

const TOPICS = ['first', 'second', 'third'] as const;
/** The last that names topics. */
const VERSION = 12;

export async function quietSessions(seed: number): Promise<void> {
  const stage = new RackStage(seed);
  const { cluster, leader, third } = stage;
  await cluster.form();
  for (const topic of TOPICS) await stage.createTopic(topic);
  const connection = (await cluster.step(cluster.client.connect(leader.port)))!;
  const session = new ClientSession(VERSION, true);
  // The offsets never advance, and the requests have no leader epoch.
  const positions = TOPICS.map((topic) => stage.cursor(topic).position);
  const fetch = async (): Promise<Map<string, PartitionAnswer>> => {
    const body = { maxWaitMs: 50, minBytes: 1, maxBytes: 1, ...session.request(positions) };
    const listed = session.accept(await connection.request(fetchApi, VERSION, body, STEP_MS));
    if (!session.isIncremental) throw new Violation('A session ends');
    return new Map(listed.map(([{ topic }, answer]) => [topic, answer]));
  };
  const expectListed = async (topic: string, errorCode: number, highWatermark: number): Promise<void> => {
    const isListed = async (): Promise<void> => {
      for (;;) {
        const answer = (await fetch()).get(topic);
        if (answer?.errorCode === errorCode && answer.highWatermark === highWatermark) return;
        await cluster.client.sleep(20);
      }
    };
    await cluster.settle(isListed(), STEP_MS, `A session does not list ${topic} with error ${errorCode}`);
  };
  await cluster.step(fetch());
  if ((await cluster.step(fetch())).size > 0) throw new Violation('A session lists partitions without news');

  await cluster.moveLeader('second', third);
  await expectListed('second', ErrorCode.NOT_LEADER_OR_FOLLOWER, -1);
  await cluster.moveLeader('second', leader);
  await expectListed('second', ErrorCode.NONE, 0);

  await cluster.deleteTopic('third');
  await expectListed('third', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, -1);
  await stage.createTopic('third');
  await expectListed('third', ErrorCode.NONE, 0);

  for (const topic of TOPICS) await stage.append(topic);
  const served = new Set<string>();
  for (const _ of TOPICS) {
    for (const [topic, { records }] of await cluster.step(fetch())) if (records?.length) served.add(topic);
  }
  if (served.size < TOPICS.length) throw new Violation(`Full responses serve only ${[...served]}`);

  connection.close();
  const isReleased = (): boolean =>
    leader.memoryPools().some(({ name, usedBytes }) => name === 'sessions' && usedBytes === 0);
  await cluster.until(isReleased, STEP_MS, 'A session outlives its connection');
}
