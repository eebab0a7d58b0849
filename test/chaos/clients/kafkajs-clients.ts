/** kafkajs clients with default retry and socket settings, and a group member that records its reads and commits. */
import { connect } from 'node:net';
import {
  type Batch,
  type EachBatchPayload,
  type ISocketFactory,
  Kafka,
  type KafkaConfig,
  type logCreator,
  logLevel,
} from 'kafkajs';
import { createSocketFactory } from '../../../src/kafkajs/sockets/socket-factory.ts';
import { rootCause } from '../../../src/local/demo/application-producer.ts';
import { assert } from '../../../src/std/assert.ts';
import type { Recorder } from '../history/recorder.ts';
import { decodeValue, type Keys } from './keys.ts';
import { type ClientNetwork, pause } from './network.ts';

export interface KafkajsOptions {
  readonly network: ClientNetwork;
  readonly recorder: Recorder;
  readonly keys: Keys;
  readonly sessionTimeoutMs: number;
  readonly usesSocketFactory: boolean;
  readonly commitsOnce?: boolean;
}

const REBALANCE_TIMEOUT_MS = 10_000;
const REJOIN_PAUSE_MS = 200;

/**
 * A kafkajs consumer that stops while creating fetchers leaves them in a busy loop that starves the event loop. The
 * loop only logs this message, so throwing from the logger is the way to end it.
 */
const endIdleFetchers: logCreator = () => {
  return ({ level, log: { message } }) => {
    if (level === logLevel.DEBUG && message === 'consumer not running, exiting') throw new Error(message);
  };
};

const plainSockets: ISocketFactory = ({ host, port, onConnect }) => connect({ host, port }, onConnect);

/** Uses a socket factory only if the brokers are behind proxies. */
export function createKafka(network: ClientNetwork, config: Omit<KafkaConfig, 'brokers'>): Kafka {
  const hasProxies = network.bootstrap.some((endpoint) => network.route(endpoint).port !== endpoint.port);
  const { socketFactory = plainSockets } = config;
  return new Kafka({
    brokers: network.bootstrap.map(({ host, port }) => `${host}:${port}`),
    logLevel: logLevel.NOTHING,
    ...config,
    ...(hasProxies ? { socketFactory: (target) => socketFactory({ ...target, ...network.route(target) }) } : {}),
  });
}

/** The fetch offset, which is missing from kafkajs's types. kafkajs drops the records before it. */
function fetchedOffset(batch: Batch): number {
  const { fetchedOffset: offset } = batch as Batch & { readonly fetchedOffset?: string };
  assert(offset !== undefined, 'kafkajs must expose fetchedOffset');
  return Number(offset);
}

/** One member of a group; started again when kafkajs gives up. */
export class GroupMember {
  readonly #options: KafkajsOptions;
  readonly #group: string;
  readonly #topics: readonly string[];
  readonly #process: number;
  readonly #socketFactory = createSocketFactory();
  #consumer: ReturnType<Kafka['consumer']> | undefined;
  #isStopped = false;
  #running: Promise<void> | undefined;

  constructor(options: KafkajsOptions, group: string, topics: readonly string[]) {
    this.#options = options;
    this.#group = group;
    this.#topics = topics;
    this.#process = options.recorder.newProcess();
  }

  start(): void {
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#consumer?.disconnect().catch(() => undefined);
    await this.#running;
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#consume().catch(() => undefined);
      if (!this.#isStopped) await pause(REJOIN_PAUSE_MS);
    }
  }

  async #consume(): Promise<void> {
    const { network, keys, recorder, sessionTimeoutMs, usesSocketFactory } = this.#options;
    const config = {
      clientId: `member-${this.#process}`,
      logLevel: logLevel.DEBUG,
      logCreator: endIdleFetchers,
      ...(usesSocketFactory && { socketFactory: this.#socketFactory }),
    };
    // Short sessions and waits, so that a run of seconds sees rebalances.
    const consumer = createKafka(network, config).consumer({
      groupId: this.#group,
      sessionTimeout: sessionTimeoutMs,
      rebalanceTimeout: Math.max(sessionTimeoutMs, REBALANCE_TIMEOUT_MS),
      heartbeatInterval: 500,
      maxWaitTimeInMs: 200,
      // A crash disconnects, which starts a new consumer here. kafkajs's own restart would add a second one.
      retry: { restartOnFailure: () => Promise.resolve(false) },
    });
    this.#consumer = consumer;
    const ended = new Promise<void>((resolve) => {
      consumer.on(consumer.events.CRASH, () => resolve());
      consumer.on(consumer.events.DISCONNECT, () => resolve());
    });
    consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
      const assigned = Object.entries(payload.memberAssignment).flatMap(([topic, partitions]) =>
        partitions.map((partition) => keys.keyOf(topic, partition)),
      );
      recorder.client(this.#process, 'invoke', 'assign', assigned, { group: this.#group });
      recorder.client(this.#process, 'ok', 'assign', assigned);
    });
    try {
      await consumer.connect();
      await consumer.subscribe({ topics: [...this.#topics], fromBeginning: true });
      await consumer.run({
        autoCommit: false,
        // Resolved below. kafkajs would resolve again after the batch, rewinding the consumer if it rebalanced
        // meanwhile.
        eachBatchAutoResolve: false,
        eachBatch: async ({ batch, isStale, isRunning, resolveOffset, commitOffsetsIfNecessary }) => {
          if (isStale() || !isRunning()) return;
          const key = keys.keyOf(batch.topic, batch.partition);
          const records = batch.messages.map(({ offset, value }): [number, number] => [
            Number(offset),
            decodeValue(value),
          ]);
          const last = records.at(-1);
          if (last === undefined) return;
          recorder.client(this.#process, 'invoke', 'poll', [['poll']], { group: this.#group });
          recorder.client(this.#process, 'ok', 'poll', [['poll', { [key]: records }]], {
            asked: { [key]: fetchedOffset(batch) },
          });
          resolveOffset(String(last[0]));
          await this.#commit(consumer, key, last[0] + 1, commitOffsetsIfNecessary);
        },
      });
      await ended;
    } finally {
      await consumer.disconnect().catch(() => undefined);
    }
  }

  async #commit(
    consumer: ReturnType<Kafka['consumer']>,
    key: number,
    offset: number,
    commitOnce: EachBatchPayload['commitOffsetsIfNecessary'],
  ): Promise<void> {
    const { recorder, keys, commitsOnce } = this.#options;
    const { topic, partition } = keys.partitionOf(key);
    const process = recorder.newProcess();
    const value = { group: this.#group, offsets: { [key]: offset } };
    recorder.client(process, 'invoke', 'commit', value);
    // A stopping consumer resolves a commit without sending it. Only this event proves that a broker responded.
    let isAnswered = false;
    const forget = consumer.on(consumer.events.COMMIT_OFFSETS, ({ payload }) => {
      isAnswered ||= payload.topics.some(
        (each) =>
          each.topic === topic &&
          each.partitions.some((one) => Number(one.partition) === partition && Number(one.offset) === offset),
      );
    });
    try {
      if (commitsOnce) await commitOnce({ topics: [{ topic, partitions: [{ partition, offset: String(offset) }] }] });
      else await consumer.commitOffsets([{ topic, partition, offset: String(offset) }]);
      if (isAnswered) recorder.client(process, 'ok', 'commit', value);
      else recorder.client(process, 'info', 'commit', value, { error: ['kafkajs', 'stopped before it committed'] });
    } catch (error) {
      recorder.client(process, 'info', 'commit', value, { error: ['kafkajs', rootCause(error)] });
      throw error;
    } finally {
      forget();
    }
  }
}
