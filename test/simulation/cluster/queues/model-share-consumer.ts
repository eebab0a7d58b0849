/** A share consumer that accepts, releases, rejects, renews and forgets records, and drops its connections. */
import { ErrorCode, errorName } from '../../../../src/kafka-protocol/error-codes.ts';
import { shareGroupHeartbeatApi } from '../../../../src/kafka-protocol/messages/share-group-heartbeat.ts';
import { Violation } from '../../raft-oracle.ts';
import { NAP_MS } from '../actor.ts';
import { tryOnce } from '../transactions/transactional-producer.ts';
import { RoutedConnection, type VirtualClient } from '../virtual-client.ts';
import {
  type Decision,
  type Job,
  MemberSession,
  nameOf,
  type Reply,
  type SessionOptions,
  type Source,
} from './member-session.ts';
import type { QueueOracle } from './queue-oracle.ts';
import { QUEUE_GROUP } from './queue-plan.ts';

const PAUSE_MS = 30;
const WAIT_MS = 60;
const HEARTBEAT_MS = 500;
/** Every record at a multiple of this offset always fails. */
const POISON_EVERY = 23;
/** The member reconnects after these. */
const MOVED: readonly number[] = [
  ErrorCode.NETWORK_EXCEPTION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  // From a broker with outdated metadata.
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  // A late request on an abandoned connection has replaced the session.
  ErrorCode.SHARE_SESSION_NOT_FOUND,
  ErrorCode.INVALID_SHARE_SESSION_EPOCH,
];

export interface ShareConsumerOptions {
  readonly client: VirtualClient;
  readonly memberId: string;
  readonly topics: readonly string[];
  readonly oracle: QueueOracle;
  readonly topicOf: (topicId: string) => string | undefined;
}

export class ModelShareConsumer {
  /** While draining, it accepts everything, and empties each partition without a pause. */
  phase: 'erratic' | 'draining' | 'stopped' = 'erratic';
  readonly #options: ShareConsumerOptions;
  readonly #session: SessionOptions;
  /** By port. */
  readonly #brokers = new Map<number, { readonly session: MemberSession; held: readonly Job[] }>();
  #assigned: readonly Source[] = [];

  constructor(options: ShareConsumerOptions) {
    const { random, requestTimeoutMs } = options.client.options;
    const version = random.pick([1, 2, 2, 2]);
    const mode = version === 2 && random.chance(0.6) ? 'recordLimit' : 'batchOptimized';
    this.#options = options;
    // A patient member still waits for an old leader after the others have found the new one.
    this.#session = { ...options, version, mode, timeoutMs: requestTimeoutMs * random.pick([1, 4]) };
  }

  async run(): Promise<void> {
    await Promise.all([this.#sendHeartbeats(), this.#consume()]);
    for (const { session } of this.#brokers.values()) session.connection.close();
    this.#options.client.close();
  }

  async #sendHeartbeats(): Promise<void> {
    const { client, memberId, topics, topicOf } = this.#options;
    const coordinator = RoutedConnection.toCoordinator(client, QUEUE_GROUP);
    const send = (memberEpoch: number) => {
      const body = { groupId: QUEUE_GROUP, memberId, memberEpoch, subscribedTopicNames: topics };
      return tryOnce(coordinator, (to) => to.request(shareGroupHeartbeatApi, 1, body, this.#session.timeoutMs));
    };
    for (let epoch = 0; this.phase !== 'stopped'; await this.#pause(epoch === 0 ? PAUSE_MS : HEARTBEAT_MS)) {
      const response = await send(epoch);
      epoch = response?.errorCode === ErrorCode.NONE ? response.memberEpoch : 0;
      if (epoch === 0) coordinator.lose();
      else {
        this.#assigned = response!.assignment!.topicPartitions.flatMap(({ topicId, partitions }) => {
          const topic = topicOf(topicId);
          return topic === undefined ? [] : partitions.map((partition) => ({ topic, topicId, partition }));
        });
      }
    }
    await send(-1);
    coordinator.close();
  }

  async #consume(): Promise<void> {
    const { client } = this.#options;
    for (let turn = 0; this.phase !== 'stopped'; await this.#pause(PAUSE_MS)) {
      const source = this.#assigned[turn++ % this.#assigned.length];
      const port = source && (await client.leaderOf(source.topic, source.partition));
      if (source === undefined || port === undefined || (await this.#visit(port, source))) continue;
      client.forgetLeader(source.topic, source.partition);
      this.#brokers.get(port)?.session.connection.close();
    }
  }

  /** Returns false to drop the connection. */
  async #visit(port: number, source: Source): Promise<boolean> {
    const { client } = this.#options;
    if (this.#brokers.get(port)?.session.connection.isOpen !== true) {
      const connection = await client.connect(port);
      if (connection === undefined) return false;
      this.#brokers.set(port, { session: new MemberSession(connection, this.#session), held: [] });
    }
    const broker = this.#brokers.get(port)!;
    const decisions = broker.held.flatMap((job) => this.#decide(job));
    const renewed = decisions.flatMap(([job, type]) => (type === 'renew' ? job : []));
    const { jobs, errors } =
      renewed.length > 0 || (decisions.length > 0 && this.#errs(0.3))
        ? await broker.session.acknowledge(decisions, this.#errs(0.05))
        : await this.#fetch(broker.session, source, decisions);
    broker.held = [...renewed, ...jobs];
    const unexpected = errors.find((code) => code !== ErrorCode.INVALID_RECORD_STATE && !MOVED.includes(code));
    if (unexpected !== undefined)
      throw new Violation(`A share consumer of ${nameOf(source)} gets ${errorName(unexpected)}`);
    if (errors.some((code) => MOVED.includes(code)) || this.#errs(0.02)) return false;
    // With little response memory, a fetch gets only a few records. Its acknowledgements free keys for the next one.
    return this.phase === 'draining' && jobs.length + decisions.length > 0 ? this.#visit(port, source) : true;
  }

  async #fetch(session: MemberSession, source: Source, decisions: readonly Decision[]): Promise<Reply> {
    const maxRecords = this.phase === 'erratic' ? this.#options.client.options.random.pick([1, 5, 20, 200]) : 500;
    const reply = await session.fetch(source, maxRecords, WAIT_MS, decisions);
    if (this.#session.mode === 'recordLimit' && reply.jobs.length > maxRecords)
      throw new Violation(`A share fetch for ${maxRecords} records acquires ${reply.jobs.length}`);
    return reply;
  }

  /** Without a decision, the lock expires. */
  #decide(job: Job): Decision[] {
    if (job.record === undefined) return [[job, 'gap']];
    if (this.#errs(0.02)) return [];
    if (this.#session.version === 2 && this.#errs(0.03)) return [[job, 'renew']];
    if (this.#errs(job.offset % POISON_EVERY === 0 ? 1 : 0.1)) return [[job, 'release']];
    return [[job, this.#errs(0.05) ? 'reject' : 'accept']];
  }

  #errs(share: number): boolean {
    return this.phase === 'erratic' && this.#options.client.options.random.chance(share);
  }

  #pause(meanMs: number): Promise<void> {
    const { client } = this.#options;
    const { random, tempo } = client.options;
    return client.sleep(random.next() * 2 * Math.min(NAP_MS, meanMs * tempo.scale));
  }
}
