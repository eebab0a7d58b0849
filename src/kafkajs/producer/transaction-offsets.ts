/** A transaction's offsets, with the generations under which this process has read their records. See ../deliveries.ts. */
import type { Offsets, TopicPartitionOffset } from 'kafkajs';
import type { Identity } from '../../client/produce-requests.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { metadataApi } from '../../kafka-protocol/messages/metadata.ts';
import { txnOffsetCommitApi } from '../../kafka-protocol/messages/txn-offset-commit.ts';
import { callersGeneration, clients, type Delivery, sourceOf } from '../deliveries.ts';
import { exchange, protocolError, versionFor } from '../exchange.ts';
import type { Broker } from '../internals.ts';
import type { ProducerKit } from './producer-kit.ts';
import { withRetries } from './retry-budget.ts';

const GENERATION_VERSION = 3;

export interface SourcedOffset {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly metadata: string | null;
  /** Undefined if no consumer of this process has read these records. */
  readonly source: Delivery | undefined;
}

/** The sources are chosen at the call, because the consumer may rejoin while the producer asks for its cluster. */
export async function sourcedOffsets(
  kit: ProducerKit,
  groupId: string,
  topics: Offsets['topics'],
): Promise<SourcedOffset[]> {
  const wanted = topics.flatMap(({ topic, partitions }) => partitions.map((each) => checked(kit, { ...each, topic })));
  const readers = [...clients.readers].filter((reader) => reader.groupId === groupId);
  const caller = callersGeneration();
  const byCluster = new Map(
    Array.from(
      Map.groupBy(readers, ({ clusterId }) => clusterId),
      ([clusterId, ofCluster]) => [
        clusterId,
        wanted.map(({ topic, partition, offset }) => {
          const deliveries = ofCluster.flatMap((reader) => reader.deliveriesOf(topic, partition));
          return sourceOf(offset, deliveries, caller);
        }),
      ],
    ),
  );
  const sources = readers.length > 0 ? byCluster.get(await clusterIdOf(kit)) : undefined;
  const offsets = wanted.map((each, at) => ({ ...each, groupId, source: sources?.[at] }));
  // An application may repeat all the offsets that it has ever had, including those of partitions that it has lost.
  return offsets.filter(({ source, offset }) => source?.isOpen !== false || source.committedOffset !== offset);
}

/** All offsets have the same generation. */
export async function commitOffsets(
  { load }: ProducerKit,
  coordinator: Broker,
  sender: Identity & { transactionalId: string; groupId: string },
  offsets: readonly SourcedOffset[],
): Promise<void> {
  const generation = offsets[0]!.source?.generation;
  const isFenced = generation !== undefined && versionFor(coordinator, txnOffsetCommitApi) >= GENERATION_VERSION;
  const response = await exchange(load, coordinator, txnOffsetCommitApi, {
    ...sender,
    ...(isFenced ? { generationId: generation.generationId, memberId: generation.memberId } : {}),
    topics: Array.from(
      Map.groupBy(offsets, ({ topic }) => topic),
      ([name, ofTopic]) => ({
        name,
        partitions: ofTopic.map(({ partition, offset, metadata }) => ({
          partitionIndex: partition,
          committedOffset: offset,
          committedMetadata: metadata,
        })),
      }),
    ),
  });
  const results = response.topics.flatMap(({ partitions }) => partitions);
  const failure = results.find(({ errorCode }) => errorCode !== ErrorCode.NONE);
  if (failure !== undefined) throw protocolError(load, failure.errorCode);
}

function checked(
  { errors }: ProducerKit,
  { topic, partition, offset, metadata = null }: TopicPartitionOffset & { metadata?: string | null },
): Omit<SourcedOffset, 'groupId' | 'source'> {
  const numbers = { partition: Number(`${partition}`), offset: Number(`${offset}`) };
  if (Object.values(numbers).every(Number.isSafeInteger)) return { topic, ...numbers, metadata };
  throw new errors.KafkaJSNonRetriableError(
    `Invalid offset ${offset} or partition ${partition} for topic ${topic}. Use whole numbers`,
  );
}

/** A program that copies between clusters can have a group of the same name in both. */
async function clusterIdOf({ links, load, newBudget }: ProducerKit): Promise<string | null | undefined> {
  if (links.clusterId === undefined) {
    const ask = (broker: Broker) => exchange(load, broker, metadataApi, { topics: [] });
    links.learn(await withRetries(newBudget(), async (isRetry) => links.use(await links.anyBroker(isRetry), ask)));
  }
  return links.clusterId;
}
