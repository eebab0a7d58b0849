/** A cluster with two topics and a group coordinator, and the means to drive one KIP-848 member by hand. */
import type { Connection } from '../../../../src/client/connection.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import {
  type ConsumerGroupHeartbeatResponse,
  consumerGroupHeartbeatApi,
} from '../../../../src/kafka-protocol/messages/consumer-group-heartbeat.ts';
import { createPartitionsApi } from '../../../../src/kafka-protocol/messages/create-partitions.ts';
import { newestImage } from '../../cluster/node-image.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { ConsumerFleet, FLEET_GROUP, type FleetTimes, fleetProperties } from '../../consumers/consumer-fleet.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';

export const TOPIC = 'topic-0';
export const STEP_MS = 60_000;
export const TIMES: FleetTimes = { sessionTimeoutMs: 12_000, heartbeatIntervalMs: 300, assignmentIntervalMs: 100 };
const ANSWER_MS = 1_000;

export async function formGroupStage(seed: number, clockRates?: readonly number[]): Promise<StoryCluster> {
  const cluster = new StoryCluster(seed, clockRates, fleetProperties(TIMES));
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await growTopic(cluster, TOPIC, 4);
  await cluster.retry(() => cluster.client.coordinatorOf(FLEET_GROUP), STEP_MS, 'There is no coordinator');
  await cluster.until(() => cluster.leaderOf() !== undefined, STEP_MS, 'There is no coordinator');
  return cluster;
}

export function fleetOn(cluster: StoryCluster, seed: number): ConsumerFleet {
  return new ConsumerFleet({
    ...TIMES,
    seed,
    client: cluster.client.options,
    oracle: cluster.oracle.groups,
    topics: [TOPIC, 'topic-1'],
    regexes: ['topic-.*', 'topic-[12]'],
    toleratedCodes: [],
    mayExpireOffsets: false,
    image: () => newestImage(cluster.nodes),
    log: () => {},
  });
}

export async function untilAssigned(cluster: StoryCluster, fleet: ConsumerFleet, limitMs: number): Promise<void> {
  await cluster
    .until(() => fleet.problem() === undefined, limitMs, 'late')
    .catch((error: Error) => {
      throw error.message === 'late' ? new Violation(`After ${limitMs} ms, ${fleet.problem()}`) : error;
    });
}

export async function growTopic(cluster: StoryCluster, name: string, count: number): Promise<void> {
  const body = { topics: [{ name, count, assignments: null }], timeoutMs: ANSWER_MS, validateOnly: false };
  const attempt = async (): Promise<true | undefined> => {
    await cluster.client.ask(createPartitionsApi, 1, body, 2 * ANSWER_MS);
    cluster.client.switchBroker();
    return newestImage(cluster.nodes)?.topics.get(name)?.partitions.length === count || undefined;
  };
  await cluster.retry(attempt, STEP_MS, `Topic ${name} does not grow`);
}

/** Subscribes to {@link TOPIC}. Each heartbeat is a full one. */
export class ScriptedMember {
  readonly memberId: string;
  epoch = 0;
  /** What it was last told. */
  assigned: readonly number[] = [];
  readonly #cluster: StoryCluster;

  constructor(cluster: StoryCluster, memberId: string) {
    this.#cluster = cluster;
    this.memberId = memberId;
  }

  get topicId(): string {
    return newestImage(this.#cluster.nodes)!.topics.get(TOPIC)!.topicId;
  }

  async connect(node: SimulatedNode): Promise<Connection> {
    return (await this.#cluster.step(this.#cluster.client.connect(node.port)))!;
  }

  /** Leaves the member as it is. Undefined without a response. */
  send(
    connection: Connection,
    owned: readonly number[],
    epoch = this.epoch,
  ): Promise<ConsumerGroupHeartbeatResponse | undefined> {
    const body = {
      groupId: FLEET_GROUP,
      memberId: this.memberId,
      memberEpoch: epoch,
      rebalanceTimeoutMs: STEP_MS,
      subscribedTopicNames: [TOPIC],
      topicPartitions: owned.length === 0 ? [] : [{ topicId: this.topicId, partitions: owned }],
    };
    return this.#cluster.step(connection.request(consumerGroupHeartbeatApi, 1, body, ANSWER_MS).catch(() => undefined));
  }

  /** Waits for the assignment interval, and then until the coordinator among `some` accepts the heartbeat. */
  async beat(owned = this.assigned, some = this.#cluster.nodes): Promise<readonly number[]> {
    const cluster = this.#cluster;
    for (let attempt = 0; attempt < 20; attempt++) {
      await cluster.time.runFor(TIMES.assignmentIntervalMs * 4);
      await cluster.until(() => cluster.leaderOf(undefined, some) !== undefined, STEP_MS, 'There is no coordinator');
      const connection = await this.connect(cluster.leaderOf(undefined, some)!);
      const answer = await this.send(connection, owned);
      connection.close();
      if (answer === undefined || answer.errorCode === ErrorCode.NOT_COORDINATOR) continue;
      if (answer.errorCode !== ErrorCode.NONE) throw new Violation(`${this.memberId} gets error ${answer.errorCode}`);
      this.epoch = answer.memberEpoch;
      this.assigned = answer.assignment!.topicPartitions[0]?.partitions ?? [];
      return this.assigned;
    }
    throw new Violation(`No heartbeat of ${this.memberId} is accepted`);
  }
}
