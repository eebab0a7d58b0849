/** What the stories about fetching share: three brokers in three racks, and consumers that poll in the background. */
import { RACK_AWARE_SELECTOR } from '../../../../src/broker/config/fetch-properties.ts';
import { rackOf } from '../../cluster/fetch/fetch-plan.ts';
import { type ConsumerKind, Cursor, SessionConsumer } from '../../cluster/fetch/session-consumer.ts';
import { imageOf } from '../../cluster/node-image.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { VirtualClient } from '../../cluster/virtual-client.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';

export const STEP_MS = 15_000;

export interface Polling {
  readonly consumer: SessionConsumer;
  readonly cursors: readonly Cursor[];
  stop(): void;
}

export class RackStage {
  readonly cluster: StoryCluster;
  /** In the order of the seed. Topics begin with `leader` as their leader. */
  readonly leader: SimulatedNode;
  readonly follower: SimulatedNode;
  readonly third: SimulatedNode;

  constructor(seed: number, properties: Readonly<Record<string, string>> = {}) {
    this.cluster = new StoryCluster(seed, undefined, {
      'replica.selector.class': RACK_AWARE_SELECTOR,
      'auto.leader.rebalance.enable': 'false',
      ...properties,
    });
    const { nodes, racks, random } = this.cluster;
    for (const { brokerId } of nodes) racks.set(brokerId, rackOf(brokerId));
    const [leader, follower, third] = random.shuffle([...nodes]);
    [this.leader, this.follower, this.third] = [leader!, follower!, third!];
  }

  /** The rack of `follower`. */
  get rack(): string {
    return rackOf(this.follower.brokerId);
  }

  async createTopic(name: string): Promise<void> {
    const brokerIds = [this.leader, this.follower, this.third].map(({ brokerId }) => brokerId);
    await this.cluster.createTopic(name, [], brokerIds);
    await this.cluster.moveLeader(name, this.leader);
  }

  append(topic: string, valueBytes = 10): Promise<void> {
    return this.cluster.append(topic, Buffer.alloc(valueBytes), STEP_MS, 'A record is not acknowledged');
  }

  /** The log end offset at the leader. */
  endOf(topic: string): number {
    return Math.max(...this.cluster.machinesOf(topic).map(({ log }) => log.endOffset));
  }

  /** A cursor on the first partition. By default it checks that offsets are dense. */
  cursor(topic: string, onBatch?: Cursor['onBatch']): Cursor {
    const { topicId } = imageOf(this.cluster.leaderOf(topic)!)!.topics.get(topic)!;
    const expectNext = ({ baseOffset }: { readonly baseOffset: number }): void => {
      if (baseOffset !== cursor.offset) throw new Violation(`${topic} goes from ${cursor.offset} to ${baseOffset}`);
    };
    const cursor: Cursor = new Cursor({ topic, topicId, partition: 0 }, onBatch ?? expectNext);
    return cursor;
  }

  /** Polls until it is stopped. By default the consumer is like Java's, in the follower's rack. */
  poll(cursors: readonly Cursor[], kind: Partial<ConsumerKind> = {}, maxWaitMs = 200, maxBytes = 100_000): Polling {
    const { client: shared, random } = this.cluster;
    const client = new VirtualClient({ ...shared.options, random: random.fork() });
    const defaults = { version: 18, rack: this.rack, usesSessions: true, isSticky: false, isolationLevel: 0 };
    const consumer = new SessionConsumer(client, { ...defaults, ...kind });
    let isStopped = false;
    const run = async (): Promise<void> => {
      while (!isStopped) await consumer.poll(cursors, maxWaitMs, maxBytes);
      consumer.close();
      client.close();
    };
    run().catch(client.options.broken);
    const stop = (): void => {
      isStopped = true;
    };
    return { consumer, cursors, stop };
  }

  /** Appends a record, which all cursors must then get. */
  async expectRead(topic: string, cursors: readonly Cursor[], otherwise: string, limitMs = STEP_MS): Promise<void> {
    await this.append(topic);
    const end = this.endOf(topic);
    await this.cluster.until(() => cursors.every(({ offset }) => offset >= end), limitMs, otherwise);
  }

  /** The cursors must be sent to the follower, although nothing is written, and then read from it. */
  async expectAtFollower(topic: string, cursors: readonly Cursor[]): Promise<void> {
    const { port, brokerId } = this.follower;
    const areSent = (): boolean => cursors.every(({ preferred }) => preferred === port);
    await this.cluster.until(areSent, STEP_MS, 'A consumer is not sent to the follower in its rack');
    await this.expectRead(topic, cursors, 'A consumer gets no records from the follower');
    if (cursors.some(({ servedBy }) => servedBy !== brokerId)) throw new Violation('The follower serves no records');
  }
}
