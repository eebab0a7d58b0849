/** Asks each broker for Metadata as soon as it restarts. It must show the partitions that were acknowledged before. */

import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { Violation } from '../raft-oracle.ts';
import { Actor, type ActorContext } from './actor.ts';
import type { SimulatedNode } from './simulated-node.ts';

const POLL_MS = 5;

/** The number of partitions of each topic. */
export type PartitionCounts = ReadonlyMap<string, number>;

export class RestartWatch extends Actor {
  readonly #node: SimulatedNode;
  readonly #acknowledged: () => PartitionCounts;

  constructor(context: ActorContext, node: SimulatedNode, acknowledged: () => PartitionCounts) {
    super(context);
    this.#node = node;
    this.#acknowledged = acknowledged;
  }

  protected async run(): Promise<void> {
    let expected: PartitionCounts | undefined;
    while (this.isRunning) {
      const { state } = this.#node;
      if (state === 'down') expected = this.#acknowledged();
      else if (state === 'running' && expected !== undefined && (await this.#check(expected))) expected = undefined;
      await (expected === undefined ? this.pace() : this.context.client.rest(POLL_MS));
    }
  }

  /** False without a response. */
  async #check(expected: PartitionCounts): Promise<boolean> {
    const { client } = this.context;
    const connection = await client.connect(this.#node.port);
    const response = await connection
      ?.request(metadataApi, 8, { topics: null }, client.options.requestTimeoutMs)
      .catch(() => undefined);
    connection?.close();
    if (response === undefined) return false;
    for (const [topic, count] of expected) {
      const shown = response.topics.find(({ name }) => name === topic)?.partitions.length ?? 0;
      if (shown >= count) continue;
      throw new Violation(
        `Broker ${this.#node.brokerId} shows ${shown} partitions of ${topic}, which had ${count} before it started`,
      );
    }
    return true;
  }
}
