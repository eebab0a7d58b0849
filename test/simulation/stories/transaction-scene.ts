/** Setup for stories that step through transactions and delay messages between brokers. */
import { isDeepStrictEqual } from 'node:util';
import type { Connection } from '../../../src/client/connection.ts';
import { ErrorCode, errorName } from '../../../src/kafka-protocol/error-codes.ts';
import { brokerId } from '../../../src/std/brands.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { LedgerReader } from '../cluster/transactions/ledger-reader.ts';
import { ProcessedInputs } from '../cluster/transactions/processed-inputs.ts';
import { ledgerRecord } from '../cluster/transactions/transaction-ledger.ts';
import {
  type Answer,
  TransactionalProducer,
  type TransactionalProducerOptions,
} from '../cluster/transactions/transactional-producer.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';
import { intercept, STEP_MS, TRANSACTION_PROPERTIES } from './transaction-stage.ts';

export interface SceneOptions {
  readonly clockRates?: readonly number[];
  readonly properties?: Readonly<Record<string, string>>;
}

/** Runs the scenes in turn on one cluster. Each has a topic, a transactional id and a group named after it. */
export async function playScenes(
  seed: number,
  scenes: Readonly<Record<string, (scene: TransactionScene) => Promise<void>>>,
  { clockRates, properties }: SceneOptions = {},
): Promise<void> {
  const cluster = new StoryCluster(seed, clockRates, { ...TRANSACTION_PROPERTIES, ...properties });
  await cluster.form();
  for (const [name, play] of Object.entries(scenes)) {
    await cluster.createTopic(name);
    await cluster.settle(
      play(new TransactionScene(cluster, name, seed % 2 === 0)),
      STEP_MS,
      `Scene ${name} does not end`,
    );
  }
}

export class TransactionScene {
  readonly cluster: StoryCluster;
  readonly name: string;
  readonly #isRenewing: boolean;

  /** `isRenewing` is the default protocol of the scene's producers. */
  constructor(cluster: StoryCluster, name: string, isRenewing: boolean) {
    this.cluster = cluster;
    this.name = name;
    this.#isRenewing = isRenewing;
  }

  /** A producer that has not sent InitProducerId yet. */
  newcomer(options: Partial<TransactionalProducerOptions> = {}): TransactionalProducer {
    const { name, cluster } = this;
    const defaults = { transactionalId: name, topic: name, timeoutMs: 2 * STEP_MS, isRenewing: this.#isRenewing };
    return new TransactionalProducer({ client: cluster.client, ...defaults, ...options });
  }

  async producer(options?: Partial<TransactionalProducerOptions>): Promise<TransactionalProducer> {
    const producer = this.newcomer(options);
    await this.expect('A newcomer', producer.init());
    return producer;
  }

  write(producer: TransactionalProducer, value: number, ...codes: readonly ErrorCode[]): Promise<void> {
    return this.expect(`Record ${value}`, producer.write(0, [ledgerRecord(value)]), ...codes);
  }

  commit(producer: TransactionalProducer): Promise<void> {
    return this.expect('A commit', producer.end(true));
  }

  abort(producer: TransactionalProducer): Promise<void> {
    return this.expect('An abort', producer.end(false));
  }

  /** One of `codes`; success if there are none. */
  async expect(what: string, asked: Promise<Answer | number>, ...codes: readonly number[]): Promise<void> {
    const answer = await asked;
    const errorCode = typeof answer === 'number' ? answer : answer.errorCode;
    if (codes.length === 0 ? errorCode === ErrorCode.NONE : codes.includes(errorCode)) return;
    throw new Violation(`${what} gets ${errorName(errorCode)} in scene ${this.name}`);
  }

  async expectValues(expected: readonly number[], topic = this.name): Promise<void> {
    const reader = new LedgerReader({ client: this.cluster.client, topic, partition: 0, fetchBytes: [10_000] });
    const values = (await reader.readToEnd()).map(({ value }) => value);
    if (!isDeepStrictEqual(values, expected))
      throw new Violation(`Topic ${topic} has [${values}] instead of [${expected}]`);
  }

  async expectPosition(expected: number): Promise<void> {
    const position = await new ProcessedInputs(this.cluster.client, this.name, this.name).next();
    if (position !== expected) throw new Violation(`Group ${this.name} is at ${position} instead of ${expected}`);
  }

  /** Delays a service's messages on all brokers, until the returned function is called. */
  hold(held: string, what: 'requests' | 'answers'): () => void {
    let release!: () => void;
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    for (const node of this.cluster.nodes) {
      intercept(node, (service, send) => {
        if (service !== held) return send();
        return what === 'requests' ? released.then(send) : send().finally(() => released);
      });
    }
    return release;
  }

  /** Long enough for everything that is not delayed to finish. */
  pause(ms = 100): Promise<void> {
    return this.cluster.client.sleep(ms);
  }

  /** Connects to the leader of the topic's only partition. */
  async connect(topic: string): Promise<Connection> {
    return (await this.cluster.client.connect(this.cluster.leaderOf(topic)!.port))!;
  }

  async moveLeader(topic: string, to: SimulatedNode): Promise<void> {
    for (let leader = this.cluster.leaderOf(topic); leader !== to; leader = this.cluster.leaderOf(topic)) {
      if (leader !== undefined) await this.cluster.replicaOf(leader, topic)?.transferLeadership(brokerId(to.brokerId));
      await this.pause();
    }
  }
}
