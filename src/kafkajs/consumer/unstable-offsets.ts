/**
 * The bug: a consumer starts at a partition's committed offset although an open transaction is about to move it. Here it
 * leaves such a partition out until the transaction has ended. kafkajs asks for a missing offset before each fetch.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { offsetFetchApi } from '../../kafka-protocol/messages/offset-fetch.ts';
import { clients } from '../deliveries.ts';
import { exchange, protocolError, versionFor } from '../exchange.ts';
import type { Broker, Load } from '../internals.ts';
import type { Offsets } from './internals.ts';
import type { Coordinator } from './moved-coordinator.ts';

const STABLE_VERSION = 7;
/** After that, the transaction may be one that a crash of this application has left open. */
const PATIENCE_MS = 1000;

type Request = Offsets & { readonly groupId: string };

export function repairUnstableOffsets(coordinator: Coordinator, load: Load): void {
  let unstableSinceMs: number | undefined;

  function noteStability(isStable: boolean): void {
    unstableSinceMs = isStable ? undefined : (unstableSinceMs ?? performance.now());
    if (unstableSinceMs === undefined || performance.now() - unstableSinceMs < PATIENCE_MS) return;
    for (const writer of clients.writers) writer.release();
  }

  async function fetchStable(broker: Broker, { groupId, topics }: Request): Promise<object> {
    const response = await exchange(load, broker, offsetFetchApi, {
      groupId,
      requireStable: true,
      topics: topics.map(({ topic, partitions }) => ({
        name: topic,
        partitionIndexes: partitions.map(({ partition }) => Number(partition)),
      })),
    });
    const codes = [response, ...response.topics.flatMap(({ partitions }) => partitions)].map((each) => each.errorCode);
    const failure = codes.find((code) => code !== ErrorCode.NONE && code !== ErrorCode.UNSTABLE_OFFSET_COMMIT);
    if (failure !== undefined) throw protocolError(load, failure);
    noteStability(!codes.includes(ErrorCode.UNSTABLE_OFFSET_COMMIT));
    const responses = response.topics.map(({ name, partitions }) => ({
      topic: name,
      partitions: partitions
        .filter(({ errorCode }) => errorCode === ErrorCode.NONE)
        .map(({ partitionIndex, committedOffset }) => ({ partition: partitionIndex, offset: `${committedOffset}` })),
    }));
    return { responses };
  }

  coordinator.standIn.offsetFetch = (request): Promise<unknown> =>
    coordinator.call('offsetFetch', (broker) =>
      versionFor(broker, offsetFetchApi) < STABLE_VERSION
        ? broker.offsetFetch(request)
        : fetchStable(broker, request as Request),
    );
}
