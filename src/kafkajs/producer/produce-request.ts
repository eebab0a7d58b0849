/** One Produce request, from the encoding of its batches to their outcomes. */
import { produceApi } from '../../kafka-protocol/messages/produce.ts';
import { exchange } from '../exchange.ts';
import type { Broker } from '../internals.ts';
import type { Flight, Lane } from './lane.ts';
import type { Attempt } from './partition-sends.ts';
import type { ProducerKit } from './producer-kit.ts';
import { setImmediate } from './real-time.ts';

export class ProduceRequest {
  readonly #kit: ProducerKit;
  readonly #lane: Lane;
  readonly #flight: Flight;
  readonly #attempts: Attempt[] = [];
  readonly #encoded = new Map<Attempt, Uint8Array>();

  constructor(kit: ProducerKit, lane: Lane, first: Attempt) {
    this.#kit = kit;
    this.#lane = lane;
    this.#flight = lane.open();
    this.add(first);
  }

  canTake({ batch }: Attempt): boolean {
    const hasRoom = this.#flight.bytes + batch.sizeBytes <= this.#lane.shareBytes;
    return hasRoom && batch.acks === this.#attempts[0]!.batch.acks;
  }

  add(attempt: Attempt): void {
    this.#attempts.push(attempt);
    this.#lane.load(this.#flight, attempt.batch.sizeBytes);
  }

  /** Never rejects. */
  async send(transactionalId: string | null): Promise<void> {
    await this.#lane.inOrder(Promise.all(this.#attempts.map((attempt) => this.#encode(attempt))));
    try {
      const isSent = await this.#kit.links.use(this.#attempts[0]!.leader, (to) => this.#produce(to, transactionalId));
      this.#lane.close(this.#flight, isSent ? 'response' : 'other');
    } catch (thrown) {
      const error = thrown as Error;
      this.#lane.close(this.#flight, error.name === 'KafkaJSRequestTimeoutError' ? 'timeout' : 'other');
      for (const attempt of this.#attempts) attempt.sends.failed(attempt, error);
    }
  }

  #encode(attempt: Attempt): Promise<unknown> {
    return attempt.batch.bytes.then(
      (bytes) => this.#encoded.set(attempt, bytes),
      (error: Error) => attempt.sends.failed(attempt, error),
    );
  }

  async #produce(broker: Broker, transactionalId: string | null): Promise<boolean> {
    // Some may have gone to another leader while this one was connecting.
    const attempts = this.#attempts.filter(({ isCurrent }) => isCurrent);
    if (attempts.length === 0) return false;
    const topicData = Array.from(
      Map.groupBy(attempts, ({ sends }) => sends.topic.name),
      ([name, ofTopic]) => ({
        name,
        partitionData: ofTopic.map((each) => ({ index: each.sends.partition, records: this.#encoded.get(each)! })),
      }),
    );
    for (const attempt of attempts) attempt.sends.sent(attempt, this.#encoded.get(attempt)!);
    finishOnceWritten(attempts);
    const timeoutMs = Math.max(...attempts.map(({ batch }) => batch.timeoutMs));
    const body = { transactionalId, acks: attempts[0]!.batch.acks, timeoutMs, topicData };
    const response = await exchange(this.#kit.load, broker, produceApi, body, this.#lane.timeoutMsOf(this.#flight));
    const byTopic = new Map(response.responses.map((each) => [each.name, each.partitionResponses]));
    for (const attempt of attempts) {
      const { topic, partition } = attempt.sends;
      const result = byTopic.get(topic.name)?.find(({ index }) => index === partition);
      if (result === undefined)
        throw new this.#kit.errors.KafkaJSError(`The response lacks ${topic.name}-${partition}`);
      attempt.sends.responded(attempt, result);
    }
    return true;
  }
}

/** A call with `acks: 0` does not wait for the response, which only tells the producer whether the leader has moved. */
function finishOnceWritten(attempts: readonly Attempt[]): void {
  const parts = attempts.flatMap(({ batch }) => batch.parts.filter(({ call }) => call.acks === 0));
  if (parts.length === 0) return;
  setImmediate(() => {
    for (const part of parts) part.call.finish(part);
  });
}
