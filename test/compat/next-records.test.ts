/** What a leader tells a coordinator about the records after a committed offset. */
import { expect, it, onTestFinished } from 'vitest';
import { createClient, parseEndpoints } from '../../src/cli/connection-options.ts';
import { createTopic, deleteRecords } from '../../src/client/topics.ts';
import { findNextRecords } from '../../src/modules/groups/progress/next-records.ts';
import { beginTransaction } from '../support/begin-transaction.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';

it('passes over markers, deleted records, and those of aborted and open transactions', async () => {
  const cluster = await InspectedCluster.start(1);
  onTestFinished(() => cluster.close());
  const client = createClient({ bootstrapServer: parseEndpoints(cluster.bootstrap[0]!), timeout: 60 });
  onTestFinished(() => client.close());
  const topic = 'ledger';
  await createTopic(client, topic, { partitions: 1 });
  const begin = () => beginTransaction(cluster.bootstrap[0]!, 'writer', { topic, messages: [{ value: 'a' }] });
  await (await begin()).commit();
  await (await begin()).abort();
  await (await begin()).commit();
  await (await begin()).abort();
  await begin();

  const partitions = cluster.broker(1)!.instance!.assembly!.services.controller;
  const log = partitions.partition(topic, 0)!.groupId;
  const after = async (offset: number) => (await findNextRecords(partitions, [{ log, offset, reads: true }]))[0];
  expect(await after(0)).toEqual({ offset: 0, end: 8, isRecord: true });
  expect(await after(1)).toEqual({ offset: 4, end: 8, isRecord: true });
  expect(await after(5)).toEqual({ offset: 8, end: 8, isRecord: false });
  await deleteRecords(client, [{ topic, partition: 0, offset: 8 }]);
  expect(await after(0)).toEqual({ offset: 8, end: 8, isRecord: false });
});
