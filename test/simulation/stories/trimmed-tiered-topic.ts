/** DeleteRecords moves the log start into an object in the bucket. The records after it in that object stay. */
import { deleteRecords, readAll, STEP_MS, writeTieredTopic } from './tiered-topic.ts';

export async function trimmedTieredTopic(seed: number): Promise<void> {
  const { cluster } = await writeTieredTopic(seed);
  const first = cluster.random.between(1, 50);
  // At most one of two adjacent offsets is the first of an object.
  for (const offset of [first, first + 1]) {
    await cluster.retry(() => deleteRecords(cluster, offset), STEP_MS, 'The records are not deleted');
    await cluster.time.runFor(2_000);
    await cluster.settle(readAll(cluster, offset), STEP_MS, 'The records after the new log start cannot be read');
  }
}
