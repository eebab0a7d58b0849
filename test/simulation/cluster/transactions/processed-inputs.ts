/**
 * The input position of a consume-transform-produce loop, which is committed in the transaction of its output. The
 * inputs are 0, 1, 2 …, and each one below the committed position must become exactly one record.
 */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { offsetFetchApi } from '../../../../src/kafka-protocol/messages/offset-fetch.ts';
import { RoutedConnection, type VirtualClient } from '../virtual-client.ts';

const RETRY_MS = 40;
/** The first OffsetFetch version with requireStable. */
const STABLE_VERSION = 7;

/** The prefix of these producers' group ids. */
export const INPUTS_OF = 'inputs of ';

export class ProcessedInputs {
  readonly group: string;
  readonly #client: VirtualClient;
  readonly #topic: string;
  readonly #coordinator: RoutedConnection;
  #next: number | undefined;

  /** Offsets are committed for partition 0 of `topic`, which only has to exist. */
  constructor(client: VirtualClient, group: string, topic: string) {
    this.group = group;
    this.#client = client;
    this.#topic = topic;
    this.#coordinator = RoutedConnection.toCoordinator(client, group);
  }

  /** Fetches the position unless it is cached. */
  async next(): Promise<number> {
    while (this.#next === undefined) {
      const connection = await this.#coordinator.get();
      const topics = [{ name: this.#topic, partitionIndexes: [0] }];
      const request = { groupId: this.group, topics, requireStable: true };
      const answer = await connection
        ?.request(offsetFetchApi, STABLE_VERSION, request, this.#client.options.requestTimeoutMs)
        .catch(() => undefined);
      const partition = answer?.topics[0]?.partitions[0];
      const errorCode = answer?.errorCode || partition?.errorCode;
      // Use the metadata, because a restore clamps the offset to the log end.
      if (errorCode === ErrorCode.NONE) this.#next = Number(partition!.metadata);
      else {
        if (errorCode !== ErrorCode.UNSTABLE_OFFSET_COMMIT) this.#coordinator.lose();
        await this.#client.rest(RETRY_MS);
      }
    }
    return this.#next;
  }

  /** Undefined clears the cache. */
  know(next: number | undefined): void {
    this.#next = next;
  }

  close(): void {
    this.#coordinator.close();
  }
}
