import { EventEmitter, once } from 'node:events';
import type { Consumer, Kafka } from 'kafkajs';

const TIMEOUT_MS = 90_000;

/** A kafkajs consumer with default settings that reads while brokers are killed. */
export class LiveConsumer {
  /** The longest time from the acknowledgement of a record to its delivery. */
  longestPauseMs = 0;
  readonly #consumer: Consumer;
  readonly #delivered = new Set<string>();
  /** When each value was acknowledged, until it is delivered. */
  readonly #awaited = new Map<string, number>();
  readonly #events = new EventEmitter<{ caughtUp: [] }>();

  constructor(kafka: Kafka) {
    this.#consumer = kafka.consumer({ groupId: 'live' });
  }

  /** Resolves when it has joined its group. */
  async start(topic: string): Promise<void> {
    await this.#consumer.connect();
    await this.#consumer.subscribe({ topic, fromBeginning: true });
    await this.#consumer.run({ eachMessage: async ({ message }) => this.#receive(`${message.value}`) });
  }

  acknowledged(value: string): void {
    if (!this.#delivered.has(value)) this.#awaited.set(value, performance.now());
  }

  /** Waits for every acknowledged record, and rejects if one does not arrive. */
  async stop(): Promise<void> {
    if (this.#awaited.size > 0) {
      await once(this.#events, 'caughtUp', { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => {
        throw new Error(`The consumer did not receive ${this.#awaited.size} records within ${TIMEOUT_MS / 1000} s`);
      });
    }
    // This would wait five seconds for the last Fetch.
    this.#consumer.disconnect().catch(() => undefined);
  }

  #receive(value: string): void {
    const nowMs = performance.now();
    this.longestPauseMs = Math.max(this.longestPauseMs, nowMs - (this.#awaited.get(value) ?? nowMs));
    this.#delivered.add(value);
    if (this.#awaited.delete(value) && this.#awaited.size === 0) this.#events.emit('caughtUp');
  }
}
