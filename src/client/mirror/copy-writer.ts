/** Writes copied batches to their leaders, with one request at a time for each. It repeats nothing. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { produceApi } from '../../kafka-protocol/messages/produce.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { errorOf, type Leader } from '../leaders.ts';
import type { TopicPartition } from '../topic-partition.ts';

const REQUEST_MAX = { bytes: 2 * 2 ** 20, batches: 2000 };
const WAITING_BYTES_MAX = 24 * 2 ** 20;

export interface Destination extends TopicPartition {
  readonly leader: Leader;
  readonly topicId: string;
  readonly sourceTopicId: string;
  /** Its waiting batches are then dropped. */
  readonly hasEnded: boolean;
  /** The batches may be stored all the same. */
  fail(error: Error): void;
}

interface Waiting {
  readonly to: Destination;
  readonly batch: Uint8Array;
  readonly onStored: (() => void) | undefined;
}

export class CopyWriter {
  readonly #client: KafkaClient;
  /** A leader is here while it has a request or waiting batches. */
  readonly #byLeader = new Map<number, Waiting[]>();
  readonly #pauses = new Set<{ cancel(): void }>();
  #waitingBytes = 0;
  #room: PromiseWithResolvers<void> | undefined;

  constructor(target: KafkaClient) {
    this.#client = target.fork();
  }

  async room(): Promise<void> {
    if (this.#waitingBytes < WAITING_BYTES_MAX) return;
    this.#room ??= Promise.withResolvers();
    await this.#room.promise;
  }

  write(to: Destination, batches: readonly Uint8Array[], onStored: () => void): void {
    const isIdle = !this.#byLeader.has(to.leader.nodeId);
    const line = entryOf(this.#byLeader, to.leader.nodeId, (): Waiting[] => []);
    for (const [at, batch] of batches.entries()) {
      line.push({ to, batch, onStored: at === batches.length - 1 ? onStored : undefined });
      this.#waitingBytes += batch.length;
    }
    // The other partitions of the same response can then share the request.
    if (isIdle) this.#client.timers.soon(() => void this.#drain(to.leader.nodeId, line));
  }

  close(): void {
    for (const timer of this.#pauses) timer.cancel();
    this.#client.close();
  }

  async #drain(leaderId: number, line: Waiting[]): Promise<void> {
    while (line.length > 0) {
      let [count, bytes] = [0, 0];
      while (count < Math.min(line.length, REQUEST_MAX.batches) && bytes < REQUEST_MAX.bytes)
        bytes += line[count++]!.batch.length;
      const throttleMs = await this.#send(line.splice(0, count).filter(({ to }) => !to.hasEnded));
      if (throttleMs > 0) await this.#pause(throttleMs);
      this.#waitingBytes -= bytes;
      if (this.#waitingBytes >= WAITING_BYTES_MAX) continue;
      this.#room?.resolve();
      this.#room = undefined;
    }
    this.#byLeader.delete(leaderId);
  }

  /** A throttled connection is not read, so a request would time out. After `close`, this never resolves. */
  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#client.timers.after(delayMs, () => {
        this.#pauses.delete(timer);
        resolve();
      });
      this.#pauses.add(timer);
    });
  }

  /** Returns the time for which a quota holds the next request up. */
  async #send(waiting: readonly Waiting[]): Promise<number> {
    if (waiting.length === 0) return 0;
    const byPartition = Map.groupBy(waiting, ({ to }) => to);
    const topicData = Array.from(
      Map.groupBy(byPartition.keys(), ({ topicId }) => topicId),
      ([topicId, partitions]) => ({
        topicId,
        partitionData: partitions.map((to) => ({
          index: to.partition,
          records: Buffer.concat(byPartition.get(to)!.map(({ batch }) => batch)),
          mirrorOf: to.sourceTopicId,
        })),
      }),
    );
    const { timeoutMs } = this.#client;
    const request = { api: produceApi, body: { acks: -1, timeoutMs, topicData } };
    const response = await this.#client
      .askOnce(waiting[0]!.to.leader, request, timeoutMs)
      .catch((error: Error) => error);
    const results = new Map(
      (response instanceof Error ? [] : response.responses).flatMap(({ topicId, partitionResponses }) =>
        partitionResponses.map((each) => [`${topicId} ${each.index}`, each]),
      ),
    );
    for (const [to, own] of byPartition) {
      const result = results.get(`${to.topicId} ${to.partition}`);
      if (result === undefined)
        to.fail(response instanceof Error ? response : new Error('The response omits a partition'));
      else if (result.errorCode !== ErrorCode.NONE) to.fail(errorOf(to, result.errorCode, result.errorMessage));
      else for (const { onStored } of own) onStored?.();
    }
    return response instanceof Error ? 0 : response.throttleTimeMs;
  }
}
