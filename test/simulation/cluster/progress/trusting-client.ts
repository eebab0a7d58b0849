/**
 * Like librdkafka, this client knows only the brokers of its latest Metadata response, and never returns to its
 * bootstrap servers. It caches no leader, so that every operation depends on what a broker says during the fault.
 */
import { type MetadataResponse, metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { VirtualClient, type VirtualClientOptions } from '../virtual-client.ts';

export class TrustingClient extends VirtualClient {
  readonly #asked: [port: number];
  readonly #isPinned: boolean;
  #listed: readonly number[];

  /** A pinned client looks everything up at `port`. Another moves on to the next listed broker after a failure. */
  constructor(options: Omit<VirtualClientOptions, 'bootstrap'>, port: number, isPinned: boolean) {
    const asked: [number] = [port];
    super({ ...options, bootstrap: asked });
    this.#asked = asked;
    this.#isPinned = isPinned;
    this.#listed = [port];
  }

  override switchBroker(): void {
    if (this.#isPinned) return;
    super.switchBroker();
    this.#asked[0] = this.#listed.find((port) => port > this.#asked[0]) ?? this.#listed[0]!;
  }

  override async leaderOf(topic: string, partition: number): Promise<number | undefined> {
    const metadata = await this.#metadata([topic]);
    const leaderId = metadata?.topics[0]?.partitions[partition]?.leaderId;
    const port = metadata?.brokers.find(({ nodeId }) => nodeId === leaderId)?.port;
    if (port === undefined) this.switchBroker();
    return port;
  }

  override async coordinatorOf(key: string, keyType?: number): Promise<number | undefined> {
    await this.#metadata([]);
    const port = await super.coordinatorOf(key, keyType);
    return this.#listed.find((listed) => listed === port);
  }

  async #metadata(topics: readonly string[]): Promise<MetadataResponse | undefined> {
    const request = { topics: topics.map((name) => ({ name })), allowAutoTopicCreation: false };
    const metadata = await this.ask(metadataApi, 8, request);
    this.#listed = metadata?.brokers.map(({ port }) => port).sort((a, b) => a - b) ?? this.#listed;
    return metadata;
  }
}
