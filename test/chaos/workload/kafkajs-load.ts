/** kafkajs producers of every style, with default settings, recording what they were told. */

import { partitionForKey } from '../../../src/client/partition-for-key.ts';
import { createSocketFactory } from '../../../src/kafkajs/sockets/socket-factory.ts';
import { ApplicationProducer, type SendOutcome } from '../../../src/local/demo/application-producer.ts';
import {
  isExactlyOnce,
  PRODUCER_STYLES,
  type ProducerStyle,
  recordsInSend,
} from '../../../src/local/demo/producer-styles.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { readCommitted } from '../../support/clients/committed-records.ts';
import { Router } from '../../support/clients/router.ts';
import { createKafka } from '../clients/kafkajs-clients.ts';
import { decodeValue, encodeValue, type Keys } from '../clients/keys.ts';
import { type ClientNetwork, pause } from '../clients/network.ts';
import { type Attributes, Mark, type SendMop } from '../history/history.ts';
import type { Recorder } from '../history/recorder.ts';
import type { Values } from './generator.ts';

export interface KafkajsLoadOptions {
  readonly network: ClientNetwork;
  readonly recorder: Recorder;
  readonly keys: Keys;
  readonly values: Values;
  readonly random: SeededRandom;
  /** It exists, is in `keys`, and other clients write to it too. */
  readonly topic: Topic;
  readonly replicationFactor: number;
  /** Per producer. */
  readonly sendsPerSecond: number;
  /** Gives every producer the socket factory, instead of only one. */
  readonly usesSocketFactory?: boolean;
}

interface Topic {
  readonly name: string;
  readonly partitions: number;
}

interface PlannedRecord {
  readonly topic: string;
  readonly key: string;
  readonly value: Buffer;
  readonly number: number;
  /** For a keyless record 0, which stands for the whole topic. */
  readonly partition: number;
}

export interface Tally {
  acknowledged: number;
  /** Errors of send() and sendBatch(). */
  readonly failedSends: string[];
  /** Errors at the beginning or the commit of a transaction. */
  readonly otherErrors: string[];
}

/** Only a producer that leaves a frozen broker can be overtaken by its own old request when that broker thaws. */
const LEAVES_FROZEN: ProducerStyle = { name: 'socket-factory', isKeyed: true, isIdempotent: true, senders: 1 };
const SILENCE_MS = 1_000;
const PARTITIONS = 6;
const ABORT_CHANCE = 0.15;
const TIMEOUT_MS = 60_000;
/** kafkajs's request timeout and its longest backoff. */
const STOP_TIMEOUT_MS = 45_000;

export class KafkajsLoad {
  /** Extra topics: one for sendBatch(), and one for transactions, whose markers would look like offset gaps. */
  readonly secondTopic: Topic;
  readonly transactionTopic: Topic;
  readonly #options: KafkajsLoadOptions;
  readonly #tallies = new Map<ApplicationProducer, Tally>();
  readonly #senders: Promise<void>[] = [];
  readonly #sending = new Set<{ name: string }>();
  #state: 'running' | 'stopping' | 'stopped' = 'running';

  constructor(options: KafkajsLoadOptions) {
    this.#options = options;
    this.secondTopic = { name: `${options.topic.name}-second`, partitions: PARTITIONS };
    this.transactionTopic = { name: `${options.topic.name}-kafkajs-transactions`, partitions: PARTITIONS };
  }

  async start(): Promise<void> {
    const { network, keys, random, replicationFactor, usesSocketFactory } = this.#options;
    const topics = [this.secondTopic, this.transactionTopic].map((topic) => ({ ...topic, replicationFactor }));
    await network.createTopics(topics, TIMEOUT_MS);
    keys.addTopic(this.secondTopic.name, PARTITIONS);
    for (const style of [...PRODUCER_STYLES, LEAVES_FROZEN]) {
      const socketFactory =
        style === LEAVES_FROZEN
          ? createSocketFactory({ silenceMs: SILENCE_MS })
          : usesSocketFactory && createSocketFactory();
      // Client ids differ, so that the producers have different gateways.
      const kafka = createKafka(network, { clientId: style.name, ...(socketFactory && { socketFactory }) });
      const producer = new ApplicationProducer(kafka, style);
      await producer.connect();
      this.#tallies.set(producer, { acknowledged: 0, failedSends: [], otherErrors: [] });
      for (let sender = 0; sender < style.senders; sender++) this.#senders.push(this.#run(producer, random.fork()));
    }
  }

  /** By the name of the producer's style. */
  get tallies(): ReadonlyMap<string, Tally> {
    return new Map([...this.#tallies].map(([{ style }, tally]) => [style.name, tally]));
  }

  /** For each producer, the port of the broker that its Metadata made it write to. */
  get gatewayPorts(): number[] {
    return [...this.#tallies.keys()].flatMap(({ writesTo }) => (writesTo ? Number(writesTo.split(':').at(-1)) : []));
  }

  /** Waits until every producer has one more acknowledgement. Returns the names of those that got none in time. */
  async awaitProgress(): Promise<string[]> {
    const before = [...this.tallies].map(([name, tally]) => ({ name, tally, count: tally.acknowledged }));
    for (const deadlineMs = performance.now() + TIMEOUT_MS; ; await pause(50)) {
      const stuck = before.filter(({ tally, count }) => tally.acknowledged === count).map(({ name }) => name);
      if (stuck.length === 0 || performance.now() > deadlineMs) return stuck;
    }
  }

  /** Returns the producers whose sends did not end in time. Their outcomes stay unknown. */
  async stop(): Promise<string[]> {
    this.#state = 'stopping';
    await Promise.race([Promise.all(this.#senders), pause(STOP_TIMEOUT_MS)]);
    this.#state = 'stopped';
    const late = [...this.#sending].map(({ name }) => `kafkajs producer ${name}`);
    for (const producer of this.#tallies.keys()) void producer.disconnect();
    return late;
  }

  /** After `stop`: records what a read_committed consumer gets of the transactions. Rejects if it cannot. */
  async readTransactions(): Promise<void> {
    const { network, recorder } = this.#options;
    const router = new Router({ bootstrap: network.bootstrap, requestTimeoutMs: 2_000, deliveryTimeoutMs: TIMEOUT_MS });
    // An abandoned transaction holds the last stable offset back for kafkajs's transaction timeout, a minute.
    const deadlineMs = performance.now() + 2 * TIMEOUT_MS;
    const partitions: number[][] = [];
    try {
      while (partitions.length < PARTITIONS) {
        const place = { topic: this.transactionTopic.name, partition: partitions.length };
        const { records, to, highWatermark } = await readCommitted(router, place);
        if (to === highWatermark) partitions.push(records.map(([, , value]) => decodeValue(Buffer.from(value ?? ''))));
        else if (performance.now() < deadlineMs) await pause(200);
        else throw new Error(`A transaction hangs at offset ${to} of ${place.topic}/${place.partition}`);
      }
    } finally {
      router.close();
    }
    recorder.nemesis(Mark.committedValues, partitions);
  }

  async #run(producer: ApplicationProducer, random: SeededRandom): Promise<void> {
    const { recorder, sendsPerSecond } = this.#options;
    const { style } = producer;
    // An unknown outcome retires the history's process, but the producer continues.
    let process = recorder.newProcess();
    const sender = { name: style.name };
    for (let turn = random.below(3); this.#state === 'running'; turn++) {
      const records = this.#plan(style, recordsInSend(turn, random.next()), random);
      const complete = this.#invoke(process, style, records);
      this.#sending.add(sender);
      const outcome = await producer.send(records, random.chance(ABORT_CHANCE) ? 'abort' : 'commit');
      this.#sending.delete(sender);
      // The final read may have begun.
      if ((this.#state as string) === 'stopped') return;
      complete(outcome);
      count(this.#tallies.get(producer)!, outcome);
      if (outcome.kind === 'unknown') process = recorder.newProcess();
      await pause((random.next() * 2_000) / sendsPerSecond);
    }
  }

  #plan({ isKeyed, isBatch, isTransactional }: ProducerStyle, total: number, random: SeededRandom): PlannedRecord[] {
    const { topic: shared, values } = this.#options;
    const topics = isTransactional ? [this.transactionTopic] : isBatch ? [shared, this.secondTopic] : [shared];
    return values.take(total).map((number) => {
      const { name, partitions } = random.pick(topics);
      const key = `${number}`;
      const partition = isKeyed ? partitionForKey(Buffer.from(key), partitions) : 0;
      return { topic: name, key, value: encodeValue(number, random.between(24, 120)), number, partition };
    });
  }

  /** Records the invocation, and returns the function that records its outcome. */
  #invoke(process: number, style: ProducerStyle, records: readonly PlannedRecord[]): (outcome: SendOutcome) => void {
    const { recorder, keys, topic } = this.#options;
    const errorOf = (outcome: SendOutcome): Attributes =>
      'error' in outcome && outcome.error !== undefined ? { error: ['kafkajs', outcome.error] } : {};
    if (style.isTransactional) {
      const numbers = records.map(({ number }) => number);
      recorder.client(process, 'invoke', 'kafkajs-transaction', numbers, { kafkajs: style.name });
      return (outcome) => {
        const type = ({ acknowledged: 'ok', aborted: 'fail', unknown: 'info' } as const)[outcome.kind];
        recorder.client(process, type, 'kafkajs-transaction', numbers, errorOf(outcome));
      };
    }
    const sends = records.map((each): SendMop => ['send', keys.keyOf(each.topic, each.partition), each.number]);
    const widths = [topic, this.secondTopic].map(({ name, partitions }) => [keys.keyOf(name, 0), partitions]);
    recorder.client(process, 'invoke', 'send', sends, {
      acks: -1,
      kafkajs: style.name,
      ...(isExactlyOnce(style) ? {} : { mayDuplicate: true }),
      ...(style.isKeyed ? {} : { keyless: Object.fromEntries(widths) }),
    });
    return (outcome) => {
      if (outcome.kind !== 'acknowledged') {
        recorder.client(process, 'info', 'send', sends, { ...errorOf(outcome), mayDuplicate: true });
        return;
      }
      const next = new Map(
        outcome.placed.map((each) => [keys.keyOf(each.topicName, each.partition), Number(each.baseOffset)]),
      );
      const placed = sends.map(([, key, value]): SendMop => {
        const offset = style.isKeyed ? (next.get(key) ?? -1) : -1;
        if (offset >= 0) next.set(key, offset + 1);
        return ['send', key, [offset < 0 ? null : offset, value as number]];
      });
      recorder.client(process, 'ok', 'send', placed);
    };
  }
}

function count(tally: Tally, outcome: SendOutcome): void {
  if (outcome.kind === 'acknowledged') tally.acknowledged++;
  else if (outcome.error !== undefined) {
    (outcome.step === 'send' ? tally.failedSends : tally.otherErrors).push(outcome.error);
  }
}
