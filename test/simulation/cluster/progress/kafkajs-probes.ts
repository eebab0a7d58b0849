/** Probes that use the model of kafkajs with its default settings. Their records are checked like any others. */

import type { TopicImage } from '../../../../src/broker/cluster/metadata/metadata-image.ts';
import type { ClusterOracle } from '../cluster-oracle.ts';
import { asFailure } from '../kafkajs/client-failure.ts';
import { ClientProcess, DEFAULT_SETTINGS } from '../kafkajs/client-process.ts';
import { ClusterView } from '../kafkajs/cluster-view.ts';
import { ModelConsumer } from '../kafkajs/model-consumer.ts';
import { ModelProducer } from '../kafkajs/model-producer.ts';
import { nameOf, type TopicPartition } from '../kafkajs/producer-session.ts';
import { SendLedger } from '../kafkajs/send-ledger.ts';
import type { VirtualClientOptions } from '../virtual-client.ts';
import type { Probe } from './probes.ts';

export class KafkajsProbes {
  readonly #ledger = new SendLedger();
  readonly #client: VirtualClientOptions;
  readonly #topic: string;
  readonly #partitions: readonly TopicPartition[];

  constructor(client: VirtualClientOptions, oracle: ClusterOracle, { name, partitions }: TopicImage) {
    this.#client = client;
    this.#topic = name;
    this.#partitions = partitions.map(({ partition }) => ({ topic: name, partition }));
    const { onAppended } = oracle;
    oracle.onAppended = (groupId, baseOffset, bytes) => {
      onAppended?.(groupId, baseOffset, bytes);
      const own = this.#partitions[partitions.findIndex((each) => each.groupId === groupId)];
      if (own !== undefined) this.#ledger.appended(nameOf(own), bytes);
    };
  }

  /** Sends a record to each partition. */
  producer(seedPort: number): Probe {
    const name = `probing-producer-${seedPort}`;
    const producer = new ModelProducer(this.#view(name, seedPort), undefined);
    const promises = { name, isIdempotent: false, keepsOrder: false, storesOnce: false };
    const drafts = this.#partitions.map(({ topic, partition }) => ({ topic, key: partition, sizeBytes: 12 }));
    return async () => {
      const send = this.#ledger.begin(promises, drafts);
      const failure = await producer.send(send.messages, false, this.#ledger.watch(send)).catch(asFailure);
      if (failure === undefined) this.#ledger.resolved(send);
      return failure === undefined;
    };
  }

  /** Reads each partition up to the end that it had when the operation began. */
  consumer(seedPort: number): Probe {
    const [ledger, partitions] = [this.#ledger, this.#partitions];
    const view = this.#view(`probing-consumer-${seedPort}`, seedPort);
    const consumer = new ModelConsumer({ view, ledger, partitions, readsCommitted: true, isCompacted: false });
    let ends: readonly number[] | undefined;
    return async () => {
      ends ??= partitions.map((each) => ledger.logOf(nameOf(each)).endOffset);
      await consumer.poll(500, 10_000).catch(asFailure);
      if (ends.every((end, at) => consumer.positions[at]! >= end)) ends = undefined;
      return ends === undefined;
    };
  }

  #view(clientId: string, seedPort: number): ClusterView {
    const { random, bootstrap } = this.#client;
    const process = new ClientProcess({
      ...this.#client,
      random: random.fork(),
      bootstrap: [seedPort, ...bootstrap.filter((port) => port !== seedPort)],
      clientId,
      address: `host-${random.uint32()}`,
      settings: DEFAULT_SETTINGS,
      losesResponse: () => false,
    });
    return new ClusterView(process, [this.#topic], () => () => true);
  }
}
