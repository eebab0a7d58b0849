/** One group and one transactional id, and the requests that list them. */
import type { Connection } from '../../../../src/client/connection.ts';
import { initProducerIdApi } from '../../../../src/kafka-protocol/messages/init-producer-id.ts';
import { listGroupsApi } from '../../../../src/kafka-protocol/messages/list-groups.ts';
import { listTransactionsApi } from '../../../../src/kafka-protocol/messages/list-transactions.ts';
import { offsetCommitApi } from '../../../../src/kafka-protocol/messages/offset-commit.ts';
import { RoutedConnection } from '../../cluster/virtual-client.ts';
import type { StoryCluster } from '../story-cluster.ts';

export const GROUP = 'billing';
const TRANSACTIONAL_ID = 'payments';

/** One broker's response. */
export interface Part {
  readonly errorCode: number;
  readonly entries: number;
}

export const LISTS: Readonly<Record<string, (connection: Connection) => Promise<Part>>> = {
  async ListGroups(connection) {
    const { errorCode, groups } = await connection.request(listGroupsApi, 4, {});
    return { errorCode, entries: groups.length };
  },
  async ListTransactions(connection) {
    const body = { stateFilters: [], producerIdFilters: [] };
    const { errorCode, transactionStates } = await connection.request(listTransactionsApi, 0, body);
    return { errorCode, entries: transactionStates.length };
  },
};

export async function createListed(cluster: StoryCluster, topic: string): Promise<void> {
  const { client, stepMs } = cluster;
  const untilDone = (route: RoutedConnection, ask: (connection: Connection) => Promise<number>): Promise<true> => {
    const attempt = async (): Promise<true | undefined> => {
      const errorCode = await ask((await route.get())!).finally(() => route.close());
      return errorCode === 0 || undefined;
    };
    return cluster.retry(attempt, stepMs, 'A coordinator does not serve');
  };
  await untilDone(RoutedConnection.toCoordinator(client, GROUP), async (connection) => {
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: null }] }];
    const body = { groupId: GROUP, generationIdOrMemberEpoch: -1, memberId: '', topics };
    return (await connection.request(offsetCommitApi, 6, body)).topics[0]!.partitions[0]!.errorCode;
  });
  await untilDone(RoutedConnection.toTransactionCoordinator(client, TRANSACTIONAL_ID), async (connection) => {
    const body = { transactionalId: TRANSACTIONAL_ID, transactionTimeoutMs: 60_000 };
    return (await connection.request(initProducerIdApi, 1, body)).errorCode;
  });
}
