/** Runs all client kinds at once. Producers of different kinds share partitions, so that they can interfere. */
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { GroupMember } from '../clients/kafkajs-clients.ts';
import { Keys } from '../clients/keys.ts';
import { type ClientNetwork, pause } from '../clients/network.ts';
import { OffsetRegister } from '../clients/offset-register.ts';
import { PlainProducer } from '../clients/plain-producer.ts';
import { EndReader, PartitionReader, readEverything } from '../clients/reader.ts';
import { SequencedProducer } from '../clients/sequenced-producer.ts';
import type { Recorder } from '../history/recorder.ts';
import { SendGenerator, Values } from './generator.ts';
import { KafkajsLoad } from './kafkajs-load.ts';
import { ShrinkingTopic } from './shrinking-topic.ts';
import { TopicChurn, type TopicChurnOptions } from './topic-churn.ts';

export interface WorkloadOptions {
  readonly network: ClientNetwork;
  readonly recorder: Recorder;
  readonly seed: number;
  readonly replicationFactor: number;
  readonly partitions: number;
  /** Produce requests a second of each producer. */
  readonly stepsPerSecond: number;
  /** Calls a second of each kafkajs producer. They have about 30 records each. */
  readonly kafkajsSendsPerSecond: number;
  readonly requestTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  /** Gives every kafkajs client the socket factory. */
  readonly usesSocketFactory: boolean;
  readonly commitsOnce?: boolean;
  readonly hasLargeRecords: boolean;
  /** Topic configs, e.g. min.insync.replicas. */
  readonly topicConfigs?: Record<string, string>;
  /** Adds consumers that repeatedly read from the beginning. */
  readonly readsAgain: boolean;
}

export const TOPIC = 'chaos';
export const GROUP = 'chaos-group';
export const REGISTER_GROUP = 'chaos-register';
const WINDOW = 5;
const GROUP_MEMBERS = 2;
const SEND_DEADLINE_MS = 10_000;
const REGISTER_PAUSE_MS = 40;
const POLL_WAIT_MS = 250;
const CREATE_TIMEOUT_MS = 60_000;
/** How long threads may take to end what they are doing. */
const STOP_TIMEOUT_MS = 12_000;

export class Workload {
  readonly #options: WorkloadOptions;
  readonly keys = new Keys();
  readonly kafkajs: KafkajsLoad;
  /** The keys of the main topic. */
  readonly #standing: readonly number[];
  readonly #values = new Values();
  readonly #running = new Map<number, string>();
  readonly #threads: Promise<void>[] = [];
  readonly #members: GroupMember[] = [];
  readonly #closers: (() => void)[] = [];
  #isStopped = false;

  constructor(options: WorkloadOptions) {
    this.#options = options;
    this.#standing = this.keys.addTopic(TOPIC, options.partitions);
    this.kafkajs = new KafkajsLoad({
      ...options,
      keys: this.keys,
      values: this.#values,
      random: new SeededRandom(options.seed + 1),
      topic: { name: TOPIC, partitions: options.partitions },
      sendsPerSecond: options.kafkajsSendsPerSecond,
    });
  }

  /** Creates the topic and starts all clients. */
  async start(): Promise<void> {
    const { network, replicationFactor, partitions, topicConfigs, seed, recorder, requestTimeoutMs } = this.#options;
    const { keys } = this;
    await network.createTopics(
      [
        {
          name: TOPIC,
          partitions,
          replicationFactor,
          ...(topicConfigs === undefined ? {} : { configs: topicConfigs }),
        },
      ],
      CREATE_TIMEOUT_MS,
    );
    const random = new SeededRandom(seed);
    const { stepsPerSecond, hasLargeRecords, readsAgain } = this.#options;
    const generator = (): SendGenerator =>
      new SendGenerator(random.fork(), this.#values, stepsPerSecond, hasLargeRecords);
    const common = { network, recorder, keys, requestTimeoutMs };

    for (const key of this.#standing) {
      this.#thread(`ordered producer ${key}`, () =>
        new SequencedProducer({ ...common, key, window: WINDOW, deadlineMs: SEND_DEADLINE_MS }).run(
          generator(),
          () => this.#isStopped,
        ),
      );
      this.#thread(`reader ${key}`, () => this.#follow(new PartitionReader(common, key)));
      this.#thread(`rack reader ${key}`, () => this.#follow(new PartitionReader(common, key, { inRack: true })));
      if (readsAgain) this.#thread(`reader of all of ${key}`, () => this.#readAgain(common, key));
    }
    const acks = [-1, 1, 0] as const;
    this.#standing.slice(0, acks.length).forEach((key, i) => {
      const producer = new PlainProducer({ ...common, key, acks: acks[i]! });
      const steps = generator();
      this.#closers.push(() => producer.close());
      this.#thread(`producer with acks ${acks[i]}`, async () => {
        const step = steps.next();
        await producer.send(step.values, step.recordBytes);
        await pause(step.pauseMs);
      });
    });
    await this.kafkajs.start();
    this.#useRegister(common, random.fork());
    const ends = new EndReader(common);
    const endRandom = random.fork();
    this.#closers.push(() => ends.close());
    this.#thread('reader of ends', async () => {
      await ends.read(endRandom.pick(this.#standing));
      await pause(REGISTER_PAUSE_MS);
    });
    for (let i = 0; i < GROUP_MEMBERS; i++) {
      const member = new GroupMember({ ...this.#options, keys }, GROUP, [TOPIC]);
      member.start();
      this.#members.push(member);
    }
  }

  /** Driven by the nemesis. */
  churn(random: SeededRandom): TopicChurn {
    return new TopicChurn(this.#special(random));
  }

  /** Started and stopped by the nemesis. */
  shrinking(random: SeededRandom): ShrinkingTopic {
    return new ShrinkingTopic(this.#special(random));
  }

  #special(random: SeededRandom): TopicChurnOptions {
    const { network, recorder, replicationFactor, requestTimeoutMs } = this.#options;
    const { keys } = this;
    return { network, recorder, keys, values: this.#values, random, replicationFactor, requestTimeoutMs };
  }

  /** Stops all clients once their operations settle. Returns the names of those that timed out. */
  async stop(): Promise<string[]> {
    this.#isStopped = true;
    this.#members.forEach((member, i) => {
      this.#track(`group member ${i}`, member.stop());
    });
    const [late] = await Promise.all([
      this.kafkajs.stop(),
      Promise.race([Promise.all(this.#threads), pause(STOP_TIMEOUT_MS)]),
    ]);
    for (const close of this.#closers) close();
    return [...this.#running.values(), ...late];
  }

  /** Reads everything with fresh clients; gives the keys that could not be read to their end. */
  readEverything(timeoutMs: number): Promise<number[]> {
    const { network, recorder, requestTimeoutMs } = this.#options;
    return readEverything({ network, recorder, keys: this.keys, requestTimeoutMs }, timeoutMs);
  }

  #thread(name: string, step: () => Promise<void>): void {
    const run = async (): Promise<void> => {
      while (!this.#isStopped) await step();
    };
    this.#track(name, run());
  }

  #track(name: string, thread: Promise<void>): void {
    const number = this.#threads.length;
    this.#running.set(number, name);
    this.#threads.push(
      thread.finally(() => {
        this.#running.delete(number);
      }),
    );
  }

  async #follow(reader: PartitionReader): Promise<void> {
    while (!this.#isStopped) await reader.poll(POLL_WAIT_MS);
    reader.close();
  }

  async #readAgain(common: ConstructorParameters<typeof PartitionReader>[0], key: number): Promise<void> {
    const reader = new PartitionReader(common, key);
    for (let at = -1; !this.#isStopped && reader.position > at;) {
      at = reader.position;
      await reader.poll(POLL_WAIT_MS);
    }
    reader.close();
  }

  #useRegister(common: Omit<ConstructorParameters<typeof OffsetRegister>[0], 'group'>, random: SeededRandom): void {
    const writer = new OffsetRegister({ ...common, group: REGISTER_GROUP });
    const reader = new OffsetRegister({ ...common, group: REGISTER_GROUP });
    this.#closers.push(
      () => writer.close(),
      () => reader.close(),
    );
    let next = 1;
    this.#thread('register writer', async () => {
      await writer.commit(random.pick(this.#standing), next++);
      await pause(REGISTER_PAUSE_MS);
    });
    const readerRandom = random.fork();
    this.#thread('register reader', async () => {
      await reader.read(readerRandom.pick(this.#standing));
      await pause(REGISTER_PAUSE_MS);
    });
  }
}
