/** A kafkajs producer with default settings, used as an application uses it, and kept after a send has failed. */
import kafkajs, { type Kafka, type Producer, type RecordMetadata, type Transaction } from 'kafkajs';
import type { ProducerStyle } from './producer-styles.ts';

export interface OutgoingRecord {
  readonly topic: string;
  /** Dropped by a keyless style. */
  readonly key: string;
  readonly value: string | Buffer;
}

export type SendOutcome =
  | { readonly kind: 'acknowledged'; readonly placed: readonly RecordMetadata[] }
  /** The records may be stored: kafkajs may have sent them several times, and reports only the last error. */
  | { readonly kind: 'unknown'; readonly error: string; readonly step: 'send' | 'commit' }
  /** The transaction was never asked to commit. Without an error, the caller wanted that. */
  | { readonly kind: 'aborted'; readonly error?: string; readonly step?: 'begin' | 'send' };

export class ApplicationProducer {
  readonly style: ProducerStyle;
  /** `host:port` of the broker that last answered a Produce request. */
  writesTo: string | undefined;
  readonly #kafka: Kafka;
  #producer: Producer;
  #connecting: Promise<void> | undefined;

  constructor(kafka: Kafka, style: ProducerStyle) {
    this.#kafka = kafka;
    this.style = style;
    this.#producer = this.#create();
  }

  connect(): Promise<void> {
    this.#connecting ??= this.#producer.connect().catch((error: unknown) => {
      this.#connecting = undefined;
      throw error;
    });
    return this.#connecting;
  }

  disconnect(): Promise<void> {
    return this.#producer.disconnect().catch(() => undefined);
  }

  /** One send(), sendBatch() or transaction. Never rejects. */
  async send(records: readonly OutgoingRecord[], ending: 'commit' | 'abort' = 'commit'): Promise<SendOutcome> {
    if (this.style.isTransactional) return this.#transact(records, ending);
    try {
      await this.connect();
      return { kind: 'acknowledged', placed: await this.#write(this.#producer, records) };
    } catch (error) {
      return { kind: 'unknown', error: rootCause(error), step: 'send' };
    }
  }

  #create(): Producer {
    const { name, isIdempotent, isTransactional } = this.style;
    const producer = this.#kafka.producer({
      ...(isIdempotent ? { idempotent: true } : {}),
      ...(isTransactional ? { transactionalId: name } : {}),
    });
    producer.on(producer.events.REQUEST, ({ payload }) => {
      if (payload.apiName === 'Produce') this.writesTo = payload.broker;
    });
    return producer;
  }

  #write(sender: Producer | Transaction, records: readonly OutgoingRecord[]): Promise<RecordMetadata[]> {
    const { isKeyed, isCompressed, isBatch } = this.style;
    const options = isCompressed ? { compression: kafkajs.CompressionTypes.GZIP } : {};
    const topicMessages = [...new Set(records.map(({ topic }) => topic))].map((topic) => ({
      topic,
      messages: records
        .filter((each) => each.topic === topic)
        .map(({ key, value }) => (isKeyed ? { key, value } : { value })),
    }));
    return isBatch
      ? sender.sendBatch({ topicMessages, ...options })
      : sender.send({ ...topicMessages[0]!, ...options });
  }

  async #transact(records: readonly OutgoingRecord[], ending: 'commit' | 'abort'): Promise<SendOutcome> {
    let transaction: Transaction | undefined;
    const placed: RecordMetadata[] = [];
    try {
      await this.connect();
      transaction = await this.#producer.transaction();
      const middle = Math.ceil(records.length / 2);
      for (const half of [records.slice(0, middle), records.slice(middle)]) {
        if (half.length > 0) placed.push(...(await this.#write(transaction, half)));
      }
    } catch (error) {
      await transaction?.abort().catch(() => this.#replace());
      return { kind: 'aborted', error: rootCause(error), step: transaction === undefined ? 'begin' : 'send' };
    }
    if (ending === 'abort') {
      await transaction.abort().catch(() => this.#replace());
      return { kind: 'aborted' };
    }
    try {
      await transaction.commit();
      return { kind: 'acknowledged', placed };
    } catch (error) {
      await this.#replace();
      return { kind: 'unknown', error: rootCause(error), step: 'commit' };
    }
  }

  /** kafkajs refuses every further transaction of a producer whose commit or abort has failed. */
  async #replace(): Promise<void> {
    await this.disconnect();
    this.#producer = this.#create();
    this.#connecting = undefined;
  }
}

/** The innermost of kafkajs's nested errors. */
export function rootCause(error: unknown): string {
  let cause = error as Error & { originalError?: unknown; type?: string };
  for (let depth = 0; depth < 5; depth++) {
    const next = cause.cause ?? cause.originalError;
    if (!(next instanceof Error)) break;
    cause = next;
  }
  return `${cause.type ?? cause.name}: ${cause.message}`;
}
