/** An object from the middle of a log is missing in the backup. The restored log must begin after the hole. */
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster, newestPoint, restoreTopic } from './backed-up-stage.ts';

const TOPIC = 'orders';
const STEP_MS = 60_000;
const RECORDS = 10;

export async function holeInBackup(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed);
  const { time, random, nodes } = cluster;
  await cluster.createTopic(TOPIC);
  for (let left = RECORDS; left > 0; left--) {
    await cluster.append(TOPIC, random.bytes(20_000), STEP_MS, 'A record is not acknowledged');
  }
  await time.runFor(3_000);
  const { row, folder } = newestPoint(backup);
  // Otherwise its leader would upload the object again.
  await cluster.deleteTopic(TOPIC);
  await time.runFor(3_000);
  const missing = random.pick(row.extents.slice(1, -1));
  backup.bucket.change(folder + missing.key, undefined);

  await restoreTopic(cluster, { topic: TOPIC, skipDamaged: true });
  const isFilled = (): boolean =>
    cluster.machinesOf(TOPIC).filter(({ log, hasAllRecords }) => log.endOffset === RECORDS && hasAllRecords).length ===
    nodes.length;
  await cluster.until(isFilled, STEP_MS, 'The restored topic does not get its records');
  for (const { log } of cluster.machinesOf(TOPIC)) {
    if (log.startOffset !== missing.next) {
      throw new Violation(`The restored log begins at ${log.startOffset}, and the hole ends at ${missing.next}`);
    }
  }
}
