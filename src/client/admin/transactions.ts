import { ErrorCode, isRetriable } from '../../kafka-protocol/error-codes.ts';
import { TRANSACTION_STATE_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import { describeProducersApi } from '../../kafka-protocol/messages/describe-producers.ts';
import { describeTransactionsApi } from '../../kafka-protocol/messages/describe-transactions.ts';
import { initProducerIdApi } from '../../kafka-protocol/messages/init-producer-id.ts';
import { listTransactionsApi } from '../../kafka-protocol/messages/list-transactions.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { expectNone } from '../request-error.ts';
import { byName, nameOf, type TopicPartition } from '../topic-partition.ts';
import { expectListed, listingCode, type OnPartial } from './partial-list.ts';

const UNFINISHED = ['Ongoing', 'PrepareCommit', 'PrepareAbort'];
const DESCRIBED_AT_ONCE = 1_000;

export interface Transaction {
  readonly transactionalId: string;
  /** Kafka's name for the state. */
  readonly state: string;
  readonly coordinator: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly timeoutMs: number;
  /** Null if no transaction is open or completing. */
  readonly startedMs: number | null;
  readonly partitions: readonly TopicPartition[];
}

export interface KnownProducer extends TopicPartition {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly lastSequence: number;
  /** The first offset of its open transaction, or null if it has none in this partition. */
  readonly openOffset: number | null;
}

/** Oldest first. `all` includes ids without an open transaction. */
export async function listTransactions(
  client: KafkaClient,
  all: boolean,
  onPartial?: OnPartial,
): Promise<Transaction[]> {
  const found = await askCoordinators(client, async (broker) => {
    const { errorCode, transactionStates } = await client.askBroker(broker, {
      api: listTransactionsApi,
      body: { stateFilters: all ? [] : UNFINISHED, producerIdFilters: [] },
      codeOf: (response) => listingCode(response.errorCode, onPartial),
    });
    expectListed('List of transactions', errorCode, onPartial);
    return transactionStates.map(({ transactionalId }) => transactionalId);
  });
  const startOf = ({ startedMs }: Transaction): number => startedMs ?? Number.MAX_SAFE_INTEGER;
  return found
    .filter(({ startedMs }) => all || startedMs !== null)
    .sort((a, b) => startOf(a) - startOf(b) || (a.transactionalId < b.transactionalId ? -1 : 1));
}

/** Queries all brokers, because FindCoordinator would create the state topic in a cluster without transactions. */
export async function describeTransaction(client: KafkaClient, transactionalId: string): Promise<Transaction> {
  const [found] = await askCoordinators(client, () => Promise.resolve([transactionalId]));
  if (found !== undefined) return found;
  const { topics } = await client.metadata([TRANSACTION_STATE_TOPIC]);
  if (topics[0]?.partitions.some(({ leaderId }) => leaderId < 0)) {
    throw new Error(
      `The coordinator of ${transactionalId} may be offline: a partition of __transaction_state has no leader. Run flotilla doctor to see why`,
    );
  }
  throw new Error(
    `No coordinator knows the transactional id ${transactionalId}. List the ids with flotilla transactions list --all`,
  );
}

/** Bumps the producer epoch, which aborts the open transaction. Resolves when all markers are written. */
export async function fenceProducer(
  client: KafkaClient,
  { transactionalId, coordinator, timeoutMs }: Transaction,
): Promise<void> {
  const { errorCode } = await client.askBroker(coordinator, {
    api: initProducerIdApi,
    body: { transactionalId, transactionTimeoutMs: timeoutMs },
    codeOf: ({ errorCode }) => (errorCode === ErrorCode.NOT_COORDINATOR ? undefined : errorCode),
  });
  const advice = isRetriable(errorCode) ? 'check its state with flotilla transactions describe' : undefined;
  expectNone(`Transactional id ${transactionalId}`, errorCode, advice);
}

export async function describeProducers(client: KafkaClient, place: TopicPartition): Promise<KnownProducer[]> {
  const { topic, partition } = place;
  const { topics } = await client.askLeader(topic, partition, {
    api: describeProducersApi,
    body: { topics: [{ name: topic, partitionIndexes: [partition] }] },
    codeOf: (response) => response.topics[0]?.partitions[0]?.errorCode,
  });
  const { errorCode, activeProducers } = topics[0]!.partitions[0]!;
  expectNone(`Partition ${nameOf(place)}`, errorCode);
  return activeProducers.map(({ producerId, producerEpoch, lastSequence, currentTxnStartOffset }) => ({
    topic,
    partition,
    producerId,
    producerEpoch,
    lastSequence,
    openOffset: currentTxnStartOffset < 0 ? null : currentTxnStartOffset,
  }));
}

/** Has each broker describe the ids from `idsFor`, skipping those that it does not coordinate. */
async function askCoordinators(
  client: KafkaClient,
  idsFor: (broker: number) => Promise<string[]>,
): Promise<Transaction[]> {
  const { brokers } = await client.metadata([]);
  const found = await Promise.all(
    brokers.map(async ({ nodeId }) => {
      const ids = await idsFor(nodeId);
      const described: Transaction[] = [];
      while (ids.length > 0) described.push(...(await describeAt(client, nodeId, ids.splice(0, DESCRIBED_AT_ONCE))));
      return described;
    }),
  );
  return found.flat();
}

async function describeAt(
  client: KafkaClient,
  coordinator: number,
  transactionalIds: readonly string[],
): Promise<Transaction[]> {
  const { transactionStates } = await client.askBroker(coordinator, {
    api: describeTransactionsApi,
    body: { transactionalIds },
    codeOf: (response) =>
      response.transactionStates
        .map(({ errorCode }) => errorCode)
        .find((code) => code === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS),
  });
  return transactionStates.flatMap(
    ({ errorCode, transactionalId, producerId, producerEpoch, topics, ...described }) => {
      if (errorCode === ErrorCode.NOT_COORDINATOR || errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND) return [];
      expectNone(`Transactional id ${transactionalId}`, errorCode);
      return {
        transactionalId,
        state: described.transactionState,
        coordinator,
        producerId,
        producerEpoch,
        timeoutMs: described.transactionTimeoutMs,
        startedMs: UNFINISHED.includes(described.transactionState) ? described.transactionStartTimeMs : null,
        partitions: topics
          .flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })))
          .sort(byName),
      };
    },
  );
}
