import { expect, it } from 'vitest';
import { MapObjectStore } from '../../../../test/fakes/map-object-store.ts';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { decodePartitionState, encodePartitionState } from '../../../broker/partition/partition-checkpoint.ts';
import { ProducerStates } from '../../../broker/partition/producers/producer-states.ts';
import { NO_PARTITION } from '../../../broker/partition/restored-partition.ts';
import { controlBatch } from '../../../broker/partition/transactions/control-batch.ts';
import { PartitionTransactions } from '../../../broker/partition/transactions/partition-transactions.ts';
import { ZERO_UUID } from '../../../kafka-protocol/byte-reader.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { crc32c } from '../../../std/crc32c.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { firstTermOf, TERMS_SKIPPED } from '../../../std/term-era.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { pointKey } from '../../bucket/backup-keys.ts';
import { encodePoint, type ObjectRange, type Point } from '../../bucket/point.ts';
import { repairPoint } from './repair-point.ts';

const PRODUCER = { producerId: 7, producerEpoch: 0 };
const write = (baseOffset: number, leaderEpoch: number): Uint8Array =>
  encodeRecordBatch([{ timestamp: 1 }], {
    ...PRODUCER,
    baseOffset,
    leaderEpoch,
    baseSequence: 0,
    isTransactional: true,
  });

function commit(offset: number, leaderEpoch: number): Uint8Array {
  const batch = Buffer.from(controlBatch({ ...PRODUCER, number: 1, isCommitted: true, coordinatorTerm: 1 }, 1));
  batch.writeBigInt64BE(BigInt(offset), 0);
  batch.writeInt32BE(leaderEpoch, 12);
  return batch;
}

/** What follows the transactional record at offset 0, and the log end. */
const LOGS = {
  compaction: [[write(2, 1), commit(3, 1)], 4],
  restore: [[write(1, TERMS_SKIPPED + 2), commit(2, TERMS_SKIPPED + 2)], 3],
  recovery: [[commit(1, firstTermOf(3))], 2],
  nothing: [[], 1],
} as const;
/** The state is lost in points 2 to 4, and point 3 is restored. */
const OTHER_POINTS = { earlier: [1, 1], later: [5, 1], recovered: [5, firstTermOf(1)] } as const;

it.each([
  ['compaction', 'later', 'aborted', 'aborted'],
  ['compaction', 'later', 'committed', 'committed'],
  ['compaction', 'earlier', 'open', 'perhaps aborted'],
  ['compaction', 'earlier', 'open', 'assumed committed'],
  ['compaction', 'recovered', 'aborted', 'perhaps aborted'],
  ['restore', 'earlier', 'aborted', 'aborted'],
  ['restore', 'earlier', 'committed', 'committed'],
  ['restore', 'earlier', 'open', 'perhaps aborted'],
  ['recovery', 'earlier', 'open', 'committed'],
  ['nothing', 'earlier', 'committed', 'committed'],
  ['nothing', 'later', 'committed', 'perhaps aborted'],
] as const)('a record before %s, which the %s point has as %s, is %s', async (log, other, known, expected) => {
  const folder = new BackupFolder(new MapObjectStore('s3://b'), '', 'one');
  const objects = new Map([['lost', 1]]);
  const put = async (key: string, bytes: Uint8Array): Promise<ObjectRange> => {
    await folder.store.put(folder.keyOf(key), [bytes]);
    objects.set(key, bytes.length);
    return { key, position: 0, sizeBytes: bytes.length, checksum: crc32c(bytes) };
  };
  const [batches, logEndOffset] = LOGS[log];
  const records = await put('records', Buffer.concat([write(0, 1), ...batches]));
  const putPoint = async (number: number, term: number, state: ObjectRange): Promise<Point> => {
    const extents = [{ ...records, base: 0, next: logEndOffset, level: 0 }];
    const row = { topicId: ZERO_UUID, partition: 0, index: number, term, logStartOffset: 0, logEndOffset };
    const cluster = { clusterId: 'one', featureLevel: 10, metadata: new Uint8Array(0) };
    const point = { ...cluster, number, startedMs: number, gaps: [], objects, rows: [{ ...row, state, extents }] };
    await folder.store.put(folder.keyOf(pointKey(number)), [encodePoint(point)]);
    return point;
  };
  const transactions = new PartitionTransactions(new ProducerStates());
  if (known === 'aborted') transactions.aborted.add({ ...PRODUCER, firstOffset: 0, lastOffset: 0 });
  if (known === 'open') transactions.didAppend(PRODUCER.producerId, 0);
  const intact = encodePartitionState({
    ...decodePartitionState(NO_PARTITION.state),
    logEndOffset,
    epochs: [{ epoch: 1, startOffset: 0 }],
    transactions: transactions.encode(),
  });
  const [number, term] = OTHER_POINTS[other];
  await putPoint(number, term, await put('intact', intact));
  const [, point] = await Promise.all([2, 3, 4].map((each) => putPoint(each, 1, { ...records, key: 'lost' })));
  const environment = { timers: new SimulatedTime(), random: new SeededRandom(1) };
  const assumesCommitted = expected === 'assumed committed';

  const repaired = await repairPoint({ folder, point: point! }, { environment, isCheck: false, assumesCommitted });

  const state = decodePartitionState(await folder.readPlace(repaired.point.rows[0]!.state));
  const aborted = [...PartitionTransactions.decode(state.transactions, new ProducerStates()).aborted.recent()];
  const restoredAs = expected.split(' ').at(-1);
  expect(aborted).toEqual(restoredAs === 'aborted' ? [{ producerId: 7, firstOffset: 0, lastOffset: 0 }] : []);
  expect(repaired.holes[0]!.unknownOutcomes).toEqual(restoredAs === expected ? [] : [{ from: 0, to: 1, restoredAs }]);
});
