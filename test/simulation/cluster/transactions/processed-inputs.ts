/**
 * Where a producer that makes its records from others is with those: it commits that in the transaction of what it made. The others are the numbers from 0 on, so in the end each number up to the committed one
 * has become one record.
 */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { offsetFetchApi } from '../../../../src/kafka-protocol/messages/offset-fetch.ts';
import { RoutedConnection, type VirtualClient } from '../virtual-client.ts';

const RETRY_MS = 40;
/** The first that can ask for what no open transaction changes. */
const STABLE_VERSION = 7;

/** Groups of such producers begin like this. */
export const INPUTS_OF = 'inputs of ';

export class ProcessedInputs {
  readonly group: string;
  readonly #client: VirtualClient;
  readonly #topic: string;
  readonly #coordinator: RoutedConnection;
  #next: number | undefined;

  /** Positions are of partition 0 of a topic that exists, whatever is in it. */
  constructor(client: VirtualClient, group: string, topic: string) {
    this.group = group;
    this.#client = client;
    this.#topic = topic;
    this.#coordinator = RoutedConnection.toCoordinator(client, group);
  }

  /** Asked for unless it is known. */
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
      // Not the offset, which a restore cuts to the end of the log.
      if (errorCode === ErrorCode.NONE) this.#next = Number(partition!.metadata);
      else {
        if (errorCode !== ErrorCode.UNSTABLE_OFFSET_COMMIT) this.#coordinator.lose();
        await this.#client.rest(RETRY_MS);
      }
    }
    return this.#next;
  }

  /** Undefined: only the coordinator knows. */
  know(next: number | undefined): void {
    this.#next = next;
  }

  close(): void {
    this.#coordinator.close();
  }
}
