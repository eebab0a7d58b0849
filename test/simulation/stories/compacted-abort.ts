/**
 * The backup has the records of an open transaction. It is aborted, and compaction removes its marker before the next
 * recovery point. A restore without the partition's state must not let the aborted value replace the committed one.
 */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { readCommitted } from '../cluster/combined/read-committed.ts';
import { TransactionalProducer, toRecords } from '../cluster/transactions/transactional-producer.ts';
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster, newestPoint, restoreTopic } from './backed-up-stage.ts';
import { STEP_MS, TRANSACTION_PROPERTIES } from './transaction-stage.ts';

const TOPIC = 'state';

export async function compactedAbort(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed, TRANSACTION_PROPERTIES, 5_000);
  const { time, client } = cluster;
  const write = (key: string): Promise<unknown> => {
    const batch = encodeRecordBatch(toRecords([{ key, value: 'committed' }], time.wallMs()));
    return cluster.appendBatch(TOPIC, batch, STEP_MS, 'A record is not acknowledged');
  };
  const backUp = (end: number): Promise<unknown> => {
    const isDone = (): boolean => backup.snapshot() !== undefined && newestPoint(backup).row?.logEndOffset === end;
    return cluster.until(isDone, STEP_MS, `The backup does not reach offset ${end}`);
  };
  await cluster.createTopic(TOPIC);
  await cluster.configure(TOPIC, { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1' });
  await write('a');
  const options = { client, transactionalId: TOPIC, topic: TOPIC, timeoutMs: STEP_MS, isRenewing: false };
  const producer = new TransactionalProducer(options);
  await cluster.step(producer.init(STEP_MS));
  await cluster.step(producer.write(0, [{ key: 'a', value: 'aborted' }]));
  await backUp(2);
  if ((await cluster.step(producer.end(false))).errorCode !== ErrorCode.NONE) throw new Violation('The abort fails');
  await time.runFor(200);
  await write('b');
  await backUp(4);
  const { point, row, folder } = newestPoint(backup);
  await cluster.deleteTopic(TOPIC);
  const pack = Buffer.from(backup.bucket.contentOf(folder + row.state.key)!);
  backup.bucket.change(folder + row.state.key, pack.fill(0xff, row.state.position, row.state.position + 1));

  await restoreTopic(cluster, { topic: TOPIC, point: point.number, skipDamaged: true });
  const { records } = await cluster.step(readCommitted(client, TOPIC, 0));
  const offsets = `${records.map(({ offset }) => offset)}`;
  if (offsets !== '0,3') throw new Violation(`The restored topic has the offsets ${offsets} instead of 0,3`);
}
