/** Clients that are created for one operation. Careless programs differ from bystanders only in their rate. */
import type { TopicImage } from '../../../../src/broker/cluster/metadata/metadata-image.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { offsetCommitApi } from '../../../../src/kafka-protocol/messages/offset-commit.ts';
import type { ClusterOracle } from '../cluster-oracle.ts';
import { asFailure } from '../kafkajs/client-failure.ts';
import { ClientProcess, DEFAULT_SETTINGS } from '../kafkajs/client-process.ts';
import { ClusterView } from '../kafkajs/cluster-view.ts';
import { ModelProducer } from '../kafkajs/model-producer.ts';
import { nameOf, ProducerSession } from '../kafkajs/producer-session.ts';
import { SendLedger } from '../kafkajs/send-ledger.ts';
import { askAt } from '../progress/probes.ts';
import { VirtualClient, type VirtualClientOptions } from '../virtual-client.ts';

export const OFFSET_METADATA_BYTES = 4_000;

/** All use partition 0 of one topic. Each method resolves with whether it succeeded. */
export class ShortLivedClients {
  readonly ledger = new SendLedger();
  readonly #client: VirtualClientOptions;
  readonly #topic: string;

  constructor(client: VirtualClientOptions, oracle: ClusterOracle, { name, partitions }: TopicImage) {
    this.#client = client;
    this.#topic = name;
    const { onAppended } = oracle;
    oracle.onAppended = (groupId, baseOffset, bytes) => {
      onAppended?.(groupId, baseOffset, bytes);
      if (groupId === partitions[0]!.groupId) this.ledger.appended(nameOf({ topic: name, partition: 0 }), bytes);
    };
  }

  /** A kafkajs producer sends a record, and never disconnects. */
  forgetProducer(clientId: string): Promise<boolean> {
    return this.#send(this.#process(clientId, `${clientId}-host`), false);
  }

  /** An idempotent kafkajs producer sends a record from a new address, and disconnects. */
  invoke(clientId: string): Promise<boolean> {
    const process = this.#process(clientId, `host-${this.#client.random.uint32()}`);
    return this.#send(process, true).finally(() => process.exit());
  }

  /** Commits an offset for a new group. */
  async abandonGroup(prefix: string, metadataBytes: number): Promise<boolean> {
    const client = new VirtualClient(this.#client);
    const groupId = `${prefix}-${this.#client.random.uint32()}`;
    const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: 'x'.repeat(metadataBytes) }];
    const commit = {
      groupId,
      memberId: '',
      generationIdOrMemberEpoch: -1,
      topics: [{ name: this.#topic, partitions }],
    };
    const response = await askAt(client, await client.coordinatorOf(groupId), offsetCommitApi, 7, commit);
    client.close();
    return response?.topics[0]?.partitions[0]?.errorCode === ErrorCode.NONE;
  }

  async #send(process: ClientProcess, isIdempotent: boolean): Promise<boolean> {
    const view = new ClusterView(process, [this.#topic], () => () => true);
    const promises = { name: process.options.clientId, isIdempotent, keepsOrder: false, storesOnce: isIdempotent };
    const attempt = async (): Promise<void> => {
      await view.connect();
      const producer = new ModelProducer(view, isIdempotent ? await ProducerSession.open(view, null) : undefined);
      const send = this.ledger.begin(promises, [{ topic: this.#topic, key: 0, sizeBytes: 12 }]);
      await producer.send(send.messages, false, this.ledger.watch(send));
      this.ledger.resolved(send);
    };
    return (await attempt().catch(asFailure)) === undefined;
  }

  #process(clientId: string, address: string): ClientProcess {
    const random = this.#client.random.fork();
    const bootstrap = random.shuffle(this.#client.bootstrap);
    // The callers try again with a new client.
    const settings = { ...DEFAULT_SETTINGS, retries: 1 };
    return new ClientProcess({
      ...this.#client,
      random,
      bootstrap,
      clientId,
      address,
      settings,
      losesResponse: () => false,
    });
  }
}
