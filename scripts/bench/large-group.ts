/**
 * `npx tsx scripts/bench/large-group.ts`: many members of a KIP-848 group join at the same moment, each on a connection
 * of its own. They send heartbeats when they are told to, and confirm a new assignment at once, as Java does.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from '../../src/client/connection.ts';
import { expectNone } from '../../src/client/request-error.ts';
import { apiVersionsApi } from '../../src/kafka-protocol/messages/api-versions.ts';
import { consumerGroupHeartbeatApi } from '../../src/kafka-protocol/messages/consumer-group-heartbeat.ts';
import { findCoordinatorApi } from '../../src/kafka-protocol/messages/find-coordinator.ts';
import { createTopic, type Endpoint, openConnection } from '../../test/support/clients/raw-client.ts';
import { type BenchCluster, clusterCommand, withCluster } from './bench-cluster.ts';
import { longestTurnMs, TURN_PROBE } from './longest-turn.ts';

const SETTLE_MS = 15_000;
const POLL_MS = 20;

const options = clusterCommand('large-group')
  .option('--members <N>', 'members of each group', Number, 1_000)
  .option('--topics <N>', 'topics, which every member subscribes to', Number, 20)
  .option('--partitions <N>', 'partitions of replication factor 3, in all', Number, 10_000)
  .option('--rounds <N>', 'groups, one after the other', Number, 5)
  .parse()
  .opts<{ members: number; topics: number; partitions: number; rounds: number; port: number; main: string }>();
const TOPICS = Array.from({ length: options.topics }, (_, at) => `many-${at}`);

class Member {
  firstAnswerMs = Number.NaN;
  partitionCount = 0;
  isRunning = true;
  readonly #connection: Connection;
  readonly #identity: { readonly groupId: string; readonly memberId: string };

  constructor(connection: Connection, groupId: string, memberId: string) {
    this.#connection = connection;
    this.#identity = { groupId, memberId };
  }

  async run(startedMs: number): Promise<void> {
    let fields: object = { rebalanceTimeoutMs: 300_000, subscribedTopicNames: TOPICS, topicPartitions: [] };
    for (let memberEpoch = 0; this.isRunning; ) {
      const answer = await this.#connection.request(consumerGroupHeartbeatApi, 1, {
        ...this.#identity,
        memberEpoch,
        ...fields,
      });
      expectNone('Heartbeat', answer.errorCode, answer.errorMessage);
      if (memberEpoch === 0) this.firstAnswerMs = performance.now() - startedMs;
      memberEpoch = answer.memberEpoch;
      fields = answer.assignment ?? {};
      if (answer.assignment === null) await sleep(answer.heartbeatIntervalMs);
      else
        this.partitionCount = answer.assignment.topicPartitions.reduce((sum, each) => sum + each.partitions.length, 0);
    }
    await this.#connection.request(consumerGroupHeartbeatApi, 1, { ...this.#identity, memberEpoch: -1 });
    this.#connection.close();
  }
}

async function coordinatorOf(bootstrap: Endpoint, key: string): Promise<Endpoint & { readonly nodeId: number }> {
  const connection = await openConnection(bootstrap);
  const found = await connection.request(findCoordinatorApi, 2, { key, keyType: 0 }).finally(() => connection.close());
  return found.errorCode === 0 ? found : sleep(POLL_MS).then(() => coordinatorOf(bootstrap, key));
}

async function measure(cluster: BenchCluster): Promise<void> {
  const bootstrap = cluster.endpoints[0]!;
  const partitions = options.partitions / options.topics;
  for (const name of TOPICS) await createTopic(bootstrap, { name, partitions, replicationFactor: 3 });
  await coordinatorOf(bootstrap, 'first');
  await sleep(SETTLE_MS);
  const share = Math.floor(options.partitions / options.members);
  for (let round = 1; round <= options.rounds; round++) {
    const groupId = `group-${round}`;
    const coordinator = await coordinatorOf(bootstrap, groupId);
    const members: Member[] = [];
    for (let at = 0; at < options.members; at++) {
      const connection = await openConnection(coordinator);
      await connection.request(apiVersionsApi, 0, {});
      members.push(new Member(connection, groupId, `member-${at}`));
    }
    const ownedCount = (): number => members.reduce((sum, { partitionCount }) => sum + partitionCount, 0);
    const isEven = (): boolean =>
      ownedCount() === options.partitions && members.every((each) => each.partitionCount >= share);
    let [assignedMs, ended] = [0, Promise.all<void>([])];
    const turnMs = await longestTurnMs(cluster, coordinator.nodeId, async () => {
      const startedMs = performance.now();
      ended = Promise.all(members.map((member) => member.run(startedMs)));
      while (!isEven()) await Promise.race([ended, sleep(POLL_MS)]);
      assignedMs = performance.now() - startedMs;
    });
    for (const member of members) member.isRunning = false;
    await ended;
    const idleTurnMs = await longestTurnMs(cluster, coordinator.nodeId, () => sleep(assignedMs));
    const firstMs = Math.max(...members.map(({ firstAnswerMs }) => firstAnswerMs));
    console.log(
      `round ${round} at broker ${coordinator.nodeId}: last first answer ${firstMs.toFixed(0)} ms; evenly assigned after ${assignedMs.toFixed(0)} ms; longest turn ${turnMs.toFixed(0)} ms of CPU (${idleTurnMs.toFixed(0)} when idle)`,
    );
  }
}

await withCluster({ ...options, nodeArguments: ['--require', TURN_PROBE] }, measure);
