/** A cluster with a topic of jobs, and the means to drive the members of a share group by hand. */

import type { Finding } from '../../../../src/admin-api/finding.ts';
import { PartitionStateMachine } from '../../../../src/broker/partition/partition-state-machine.ts';
import { deleteRecords } from '../../../../src/client/topics.ts';
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../../../../src/kafka-protocol/api.ts';
import { DEAD_LETTER_HEADER } from '../../../../src/kafka-protocol/dead-letter-headers.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { incrementalAlterConfigsApi } from '../../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { shareGroupHeartbeatApi } from '../../../../src/kafka-protocol/messages/share-group-heartbeat.ts';
import {
  describeShareGroupOffsetsApi,
  type ShareCounts,
} from '../../../../src/kafka-protocol/messages/share-group-offsets.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { readCommitted } from '../../cluster/combined/read-committed.ts';
import { newestImage } from '../../cluster/node-image.ts';
import { BrokerClocks } from '../../cluster/queues/broker-clocks.ts';
import { type AcknowledgeType, type Job, MemberSession, type Source } from '../../cluster/queues/member-session.ts';
import { QueueOracle } from '../../cluster/queues/queue-oracle.ts';
import { configRequest, DEAD_LETTERS, QUEUE_GROUP, type QueueRules } from '../../cluster/queues/queue-plan.ts';
import { findingsOf } from '../../cluster/recovery-operator.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import {
  type TextRecord,
  TransactionalProducer,
  toRecords,
} from '../../cluster/transactions/transactional-producer.ts';
import { Violation } from '../../raft-oracle.ts';
import { growTopic } from '../groups/group-stage.ts';
import { clientOf, expectSame } from '../recovery/recovery-stage.ts';
import type { StoryCluster } from '../story-cluster.ts';

export const JOBS = 'jobs';
export const STEP_MS = 30_000;
export const ENABLED = { name: 'errors.deadletterqueue.group.enable', value: 'true' };
export const DELAYS = { 'delayed.delivery.enable': 'true' };
export const RULES: QueueRules = {
  start: 'earliest',
  readsCommitted: false,
  attempts: 3,
  backoffMs: 0,
  lockMs: 30_000,
  deadLetters: 'none',
};
const WAIT_MS = 200;

type TopicConfigs = Readonly<Record<string, string>>;

export class QueueStage {
  readonly cluster: StoryCluster;
  /** Undefined in scenarios that give up committed entries. */
  readonly oracle: QueueOracle | undefined;
  readonly #clocks: BrokerClocks;
  #members = 0;

  static async form(
    cluster: StoryCluster,
    rules: Partial<QueueRules> = {},
    configs: TopicConfigs = {},
  ): Promise<QueueStage> {
    await cluster.form();
    return new QueueStage(cluster, [JOBS]).open(rules, configs);
  }

  /** The oracle checks the `watched` topics, which must not exist yet. */
  constructor(cluster: StoryCluster, watched?: readonly string[]) {
    this.cluster = cluster;
    this.#clocks = new BrokerClocks(cluster.time, cluster.nodes, cluster.nodes.length);
    if (watched === undefined) return;
    const fail = (error: unknown): void => cluster.fail(error);
    const oracle = new QueueOracle({
      topics: watched,
      rules: RULES,
      hasSteadyClocks: true,
      clocks: this.#clocks,
      fail,
    });
    this.oracle = oracle;
    cluster.oracle.onAppended = (groupId, baseOffset, bytes) => oracle.appended(groupId, baseOffset, bytes);
    cluster.onReplica = (_, { groupId }, machine) => {
      if (machine instanceof PartitionStateMachine) oracle.watch(groupId, machine);
    };
  }

  /** Creates the topic and the group. */
  async open(rules: Partial<QueueRules>, configs: TopicConfigs): Promise<this> {
    await this.cluster.createTopic(
      JOBS,
      Object.entries(configs).map(([name, value]) => ({ name, value })),
    );
    await this.configure(rules);
    await this.heartbeat('join');
    return this;
  }

  /** The median of the brokers' clocks, unless one was set back. */
  get nowMs(): number {
    return this.#clocks.latestMs;
  }

  get leader(): SimulatedNode {
    return this.cluster.leaderOf(JOBS)!;
  }

  source(partition = 0): Source {
    return { topic: JOBS, topicId: newestImage(this.cluster.nodes)!.topics.get(JOBS)!.topicId, partition };
  }

  async ask<A extends AnyApi>(node: SimulatedNode, api: A, body: EncodableRequestOf<A>): Promise<DecodedResponseOf<A>> {
    const connection = (await this.cluster.step(this.cluster.client.connect(node.port)))!;
    return this.cluster.step(connection.request(api, api.versions.max, body).finally(() => connection.close()));
  }

  async askCoordinator<A extends AnyApi>(api: A, body: EncodableRequestOf<A>): Promise<DecodedResponseOf<A>> {
    const { cluster } = this;
    const find = async () =>
      (await cluster.client.coordinatorOf(QUEUE_GROUP)) === undefined ? undefined : cluster.leaderOf();
    return this.ask(await cluster.retry(find, STEP_MS, 'There is no coordinator'), api, body);
  }

  async configure(changes: Partial<QueueRules>, node = this.leader): Promise<void> {
    const rules = { ...RULES, ...changes };
    if (this.oracle !== undefined) this.oracle.rules = rules;
    const { responses } = await this.ask(node, incrementalAlterConfigsApi, configRequest(rules));
    expectSame("The error of the group's configs", responses[0]?.errorCode, ErrorCode.NONE);
  }

  /** One member stands for all at the coordinator. Returns its partitions. */
  async heartbeat(action: 'join' | 'leave'): Promise<readonly number[] | undefined> {
    const body = {
      groupId: QUEUE_GROUP,
      memberId: 'member',
      memberEpoch: action === 'join' ? 0 : -1,
      subscribedTopicNames: [JOBS],
    };
    const { errorCode, assignment } = await this.askCoordinator(shareGroupHeartbeatApi, body);
    expectSame('The error of a heartbeat', errorCode, ErrorCode.NONE);
    return assignment?.topicPartitions[0]?.partitions;
  }

  /** Appends one batch. */
  add(count: number, valueBytes = 10): Promise<void> {
    const { time, random } = this.cluster;
    const records = Array.from({ length: count }, () => ({
      timestamp: time.wallMs(),
      value: random.bytes(valueBytes),
    }));
    return this.cluster.appendBatch(JOBS, encodeRecordBatch(records), STEP_MS, 'A job is not acknowledged');
  }

  /** Appends one batch. */
  addJobs(...jobs: readonly Partial<TextRecord>[]): Promise<void> {
    const records = toRecords(jobs.map(completed), this.cluster.time.wallMs());
    return this.cluster.appendBatch(JOBS, encodeRecordBatch(records), STEP_MS, 'A job is not acknowledged');
  }

  /** Appends the jobs and a marker. */
  async addTransaction(ending: 'commit' | 'abort', ...jobs: readonly Partial<TextRecord>[]): Promise<void> {
    const { cluster } = this;
    const options = { transactionalId: JOBS, topic: JOBS, timeoutMs: STEP_MS, isRenewing: false };
    const producer = new TransactionalProducer({ client: cluster.client, ...options });
    await cluster.step(producer.init(STEP_MS));
    const { baseOffset } = await cluster.step(producer.write(0, jobs.map(completed)));
    await cluster.step(producer.end(ending === 'commit'));
    const hasEnded = (): boolean => cluster.machinesOf(JOBS)[0]!.lastStableOffset > baseOffset;
    await cluster.until(hasEnded, STEP_MS, 'The transaction stays open');
  }

  async deleteBelow(offset: number): Promise<void> {
    await this.cluster.step(deleteRecords(clientOf(this.cluster), [{ topic: JOBS, partition: 0, offset }]));
  }

  /** Adds partition 1 with `count` jobs, and returns its leader. */
  async addPartition(count: number): Promise<SimulatedNode> {
    const { cluster } = this;
    await growTopic(cluster, JOBS, 2);
    const { topicId, partitions } = newestImage(cluster.nodes)!.topics.get(JOBS)!;
    const find = async () => cluster.nodes.find(({ driver }) => driver!.get(partitions[1]!.groupId)?.isReady);
    const leader = await cluster.retry(find, STEP_MS, 'The new partition has no leader');
    const records = encodeRecordBatch(Array.from({ length: count }, () => ({ timestamp: cluster.time.wallMs() })));
    const topicData = [{ topicId, partitionData: [{ index: 1, records }] }];
    await this.ask(leader, produceApi, { acks: -1, timeoutMs: STEP_MS, topicData });
    return leader;
  }

  async newMember({ port }: { readonly port: number } = this.leader): Promise<MemberSession> {
    const connection = (await this.cluster.step(this.cluster.client.connect(port)))!;
    const memberId = `member-${this.#members++}`;
    return new MemberSession(connection, {
      memberId,
      version: 2,
      mode: 'recordLimit',
      timeoutMs: STEP_MS,
      oracle: this.oracle,
    });
  }

  /** Fetches until the member has as many jobs, which must be these. */
  async take(member: MemberSession, offsets: readonly number[], partition = 0): Promise<Job[]> {
    const jobs: Job[] = [];
    const fetch = async (): Promise<true | undefined> => {
      jobs.push(...(await member.fetch(this.source(partition), offsets.length - jobs.length, WAIT_MS)).jobs);
      return jobs.length >= offsets.length || undefined;
    };
    await this.cluster.retry(fetch, STEP_MS, `The offsets ${offsets} are not delivered`);
    expectSame(
      'The delivered offsets',
      jobs.map(({ offset }) => offset),
      offsets,
    );
    return jobs;
  }

  async takeNothing(member: MemberSession, waitMs = WAIT_MS): Promise<void> {
    const { jobs } = await this.cluster.step(member.fetch(this.source(), 100, waitMs));
    expectSame(
      'The delivered offsets',
      jobs.map(({ offset }) => offset),
      [],
    );
  }

  async acknowledge(member: MemberSession, jobs: readonly Job[], type: AcknowledgeType): Promise<void> {
    const { errors } = await this.cluster.step(member.acknowledge(jobs.map((job) => [job, type])));
    expectSame(`The errors of the acknowledgement (${type})`, errors, []);
  }

  /** A new member takes the jobs, acknowledges them and disconnects. */
  async work(offsets: readonly number[], type: AcknowledgeType): Promise<Job[]> {
    const member = await this.newMember();
    const jobs = await this.take(member, offsets);
    await this.acknowledge(member, jobs, type);
    member.connection.close();
    return jobs;
  }

  /** The leader loses power, and stays down. */
  async failOver(): Promise<void> {
    this.leader.crash(this.cluster.random, true);
    await this.cluster.until(() => this.leader !== undefined, STEP_MS, 'No new leader is elected');
  }

  untilFinished(offset: number): Promise<void> {
    const isReached = ({ shares }: PartitionStateMachine): boolean =>
      shares.groups.get(QUEUE_GROUP)?.startOffset === offset;
    return this.cluster.until(
      () => this.cluster.machinesOf(JOBS).some(isReached),
      STEP_MS,
      `The group does not reach offset ${offset}`,
    );
  }

  async expectCounts(expected: Partial<ShareCounts>): Promise<void> {
    const { groups } = await this.askCoordinator(describeShareGroupOffsetsApi, {
      groups: [{ groupId: QUEUE_GROUP, topics: null }],
    });
    const counts = groups[0]?.topics[0]?.partitions[0]?.counts;
    expectSame('The counts', counts, { ...counts, ...expected });
  }

  async expectLetters(offsets: readonly number[]): Promise<void> {
    const { records } = await this.cluster.step(readCommitted(this.cluster.client, DEAD_LETTERS, 0));
    const found = records.map(({ headers }) =>
      Number(Buffer.from(headers.find(({ key }) => key === DEAD_LETTER_HEADER.offset)!.value!)),
    );
    expectSame('The offsets in the dead letters', found, offsets);
  }

  untilFinding(code: string): Promise<Finding> {
    const find = (): Promise<Finding | undefined> => this.cluster.client.sleep(500).then(() => this.#finding(code));
    return this.cluster.retry(find, STEP_MS, `Doctor does not report ${code}`);
  }

  async expectNoFinding(code: string): Promise<void> {
    if (await this.cluster.step(this.#finding(code))) throw new Violation(`Doctor reports ${code} without a reason`);
  }

  /** Does what a finding's `flotilla topics` command does. */
  follow(command = ''): Promise<void> {
    const [, verb, topic = '', rest = ''] =
      /^flotilla topics (create|alter) (\S+) (?:--config )?(.*)$/.exec(command) ?? [];
    const configs = rest.split(' ').map((pair) => pair.split('=') as [string, string]);
    if (verb === undefined) throw new Violation(`Doctor advises an unexpected command: ${command}`);
    if (verb === 'alter') return this.cluster.configure(topic, Object.fromEntries(configs));
    return this.cluster.createTopic(
      topic,
      configs.map(([name, value]) => ({ name, value })),
    );
  }

  async #finding(code: string): Promise<Finding | undefined> {
    return (await findingsOf(this.cluster.client, this.leader.port)).find((each) => each.code === code);
  }
}

function completed(job: Partial<TextRecord>): TextRecord {
  return { key: null, value: 'job', ...job };
}
