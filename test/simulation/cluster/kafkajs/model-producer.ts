/**
 * The `send()` of kafkajs 2.2.4, with the faults that brokers have to make up for:
 *  - A retry partitions the records again, and skips every broker that has responded to an earlier attempt.
 *  - A failed request gives its sequence numbers back, although its batches may be stored.
 *  - A send fails with its first request, and those that wait for other brokers go on, even into the next transaction.
 *  - A request timeout does not refresh the metadata.
 */
import { gzipSync } from 'node:zlib';
import { Codec } from '../../../../src/kafka-protocol/compression.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { type BatchOptions, encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { asFailure, type ClientFailure, throwFirstError } from './client-failure.ts';
import type { ClusterView } from './cluster-view.ts';
import type { KnownBroker } from './known-broker.ts';
import { byTopic, nameOf, type ProducerSession, type TopicPartition } from './producer-session.ts';

const PRODUCE_TIMEOUT_MS = 30_000;
/** Other levels give other bytes with other versions of zlib. */
const GZIP: BatchOptions['compression'] = { codec: Codec.gzip, compress: (bytes) => gzipSync(bytes, { level: 0 }) };

export interface Message {
  /** Unique in a run, and the beginning of the value. */
  readonly id: number;
  readonly topic: string;
  /** Also used as the key's hash. */
  readonly key: number | undefined;
  readonly sizeBytes: number;
}

export interface Batch extends TopicPartition {
  readonly messages: readonly Message[];
}

/** Observes a send for the checks, without affecting the producer. */
export interface SendWatch {
  /** `isPromised`: the gateway's guarantees apply to this attempt. */
  attempted(isPromised: boolean): void;
  /** A request of the send is written to its connection. */
  requested(): void;
  /** The gateway may be unable to tell this batch's retry from a new send. */
  ambiguous(batch: Batch): void;
  acknowledged(batch: Batch, baseOffset: number, connection: object): void;
}

interface Send {
  readonly messages: readonly Message[];
  readonly isCompressed: boolean;
  readonly watch: SendWatch;
  /** Kept from attempt to attempt. True: it has responded. */
  readonly brokers: Map<KnownBroker, boolean>;
  /** A true leader was put into `brokers`. It stays there even if that attempt fails before it sends anything. */
  hasTrueLeader: boolean;
  /** The last response was late, so this attempt may count as a new send, which another connection does not recognize. */
  wasLate?: boolean;
}

export class ModelProducer {
  readonly view: ClusterView;
  /** Undefined for a default producer. */
  readonly session: ProducerSession | undefined;
  readonly #turns = new Map<string, number>();
  /** Requests to true leaders may outlast their send, and move the sequences under the next one. */
  #unpromisedRequests = 0;
  /** By partition: the connections on which it has used sequence numbers. */
  readonly #connections = new Map<string, Set<object | undefined>>();

  constructor(view: ClusterView, session: ProducerSession | undefined) {
    this.view = view;
    this.session = session;
  }

  /** With messages for several topics it is `sendBatch()`. Rejects with a {@link ClientFailure}. */
  send(messages: readonly Message[], isCompressed: boolean, watch: SendWatch): Promise<void> {
    const send: Send = { messages, isCompressed, watch, brokers: new Map(), hasTrueLeader: false };
    return this.view.process.retry(async () => {
      try {
        await this.#attempt(send);
      } catch (error) {
        await this.#recover(asFailure(error));
        throw error;
      }
    });
  }

  async #attempt(send: Send): Promise<void> {
    await this.view.refreshIfOld();
    const routed: (Batch & { readonly leader: number })[] = [];
    let isPromised = this.#unpromisedRequests === 0;
    for (const topic of new Set(send.messages.map((message) => message.topic))) {
      const { routes } = this.view;
      const leaders = routes.leaders.get(topic)!;
      const batches = this.#partition(topic, send.messages, leaders.length);
      // Not promised: the gateway changed between two topics of one attempt.
      isPromised &&= routes.isPromised && routed.every(({ leader }) => leader === leaders[0]);
      routed.push(...batches.map((batch) => ({ ...batch, leader: leaders[batch.partition]! })));
      for (const nodeId of new Set(batches.map(({ partition }) => leaders[partition]!))) {
        const broker = await this.view.broker(nodeId);
        send.brokers.set(broker, send.brokers.get(broker) ?? false);
        send.hasTrueLeader ||= !routes.isPromised;
      }
    }
    send.watch.attempted(isPromised && !send.hasTrueLeader);
    const waiting = [...send.brokers].filter(([, hasResponded]) => !hasResponded);
    await Promise.all(
      waiting.map(([broker]) => {
        const batches = routed.filter(({ leader }) => leader === broker.nodeId);
        const request = this.#request(send, broker, batches);
        if (isPromised) return request;
        this.#unpromisedRequests++;
        return request.finally(() => this.#unpromisedRequests--);
      }),
    );
  }

  /** Keyless records go round robin, and the turn moves on with every attempt. */
  #partition(topic: string, messages: readonly Message[], count: number): Batch[] {
    const batches = Array.from({ length: count }, (_, partition) => ({ topic, partition, messages: [] as Message[] }));
    let turn = this.#turns.get(topic) ?? this.view.process.options.random.below(count);
    for (const message of messages) {
      if (message.topic === topic) batches[(message.key ?? ++turn) % count]!.messages.push(message);
    }
    this.#turns.set(topic, turn);
    return batches.filter((batch) => batch.messages.length > 0);
  }

  async #request(send: Send, broker: KnownBroker, batches: readonly Batch[]): Promise<void> {
    const { session } = this;
    const release = await session?.lock(broker.nodeId!);
    try {
      await session?.join(batches);
      const sequences = batches.map((batch) => session?.advance(batch, batch.messages.length) ?? 0);
      send.watch.requested();
      try {
        await this.#produce(send, broker, batches, sequences);
        this.#noteConnection(broker, batches);
      } catch (error) {
        const moved = this.#noteConnection(broker, batches);
        const isLate = asFailure(error).kind === 'timeout';
        if (isLate || send.wasLate) for (const batch of moved) send.watch.ambiguous(batch);
        send.wasLate = isLate && moved.length > 0;
        for (const batch of batches) session?.advance(batch, -batch.messages.length);
        throw error;
      }
      send.brokers.set(broker, true);
    } catch (error) {
      send.brokers.delete(broker);
      throw error;
    } finally {
      release?.();
    }
  }

  /** Returns the batches whose partition it has also written through another connection. */
  #noteConnection({ lastConnection }: KnownBroker, batches: readonly Batch[]): Batch[] {
    return batches.filter((batch) => {
      const used = this.#connections.get(nameOf(batch)) ?? new Set();
      this.#connections.set(nameOf(batch), used);
      return used.add(lastConnection).size > 1;
    });
  }

  async #produce(send: Send, broker: KnownBroker, batches: readonly Batch[], sequences: number[]): Promise<void> {
    const encoded = batches.map((batch, at) => ({ ...batch, records: this.#encode(send, batch, sequences[at]!) }));
    const { connection, response } = await broker.exchange(produceApi, 7, {
      transactionalId: this.session?.transactionalId ?? null,
      acks: -1,
      timeoutMs: PRODUCE_TIMEOUT_MS,
      topicData: byTopic(encoded).map(([name, some]) => ({
        name,
        partitionData: some.map(({ partition, records }) => ({ index: partition, records })),
      })),
    });
    const results = response.responses.flatMap(({ name, partitionResponses }) =>
      partitionResponses.map((result) => ({ name, ...result })),
    );
    throwFirstError(results.map(({ errorCode }) => errorCode));
    for (const batch of batches) {
      const result = results.find(({ name, index }) => name === batch.topic && index === batch.partition);
      send.watch.acknowledged(batch, result?.baseOffset ?? -1, connection);
    }
  }

  /** Every attempt has a new timestamp, so only the bytes after the header repeat. */
  #encode({ isCompressed }: Send, { messages }: Batch, baseSequence: number): Uint8Array {
    const { session } = this;
    const timestamp = this.view.process.options.time.wallMs();
    const records = messages.map(({ id, key, sizeBytes }) => ({
      timestamp,
      key: key === undefined ? null : Buffer.from(`${key}`),
      value: Buffer.from(`${id} `.padEnd(sizeBytes, 'x')),
    }));
    return encodeRecordBatch(records, {
      leaderEpoch: 0,
      producerId: session?.producerId ?? -1,
      producerEpoch: session?.producerEpoch ?? 0,
      baseSequence,
      isTransactional: session !== undefined && session.transactionalId !== null,
      compression: isCompressed ? GZIP : undefined,
    });
  }

  async #recover({ kind, port, isRetriable }: ClientFailure): Promise<void> {
    const { view } = this;
    if (view.process.hasExited) return;
    if (kind === 'closed') view.forget(port);
    if (!view.isConnected) await view.connect();
    else if (!isRetriable || kind === 'timeout' || kind === 'unknownBroker') return;
    await view.refresh();
  }
}
