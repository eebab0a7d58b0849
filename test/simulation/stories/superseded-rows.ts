/**
 * A cluster is lost while its export is ahead of its backup. Its successor writes different records at the lost
 * offsets, during crashes and lost bucket responses. The table must match the successor, and the `__superseded` table
 * must have the lost records.
 */

import { positionOf } from '../../../src/iceberg/watermark.ts';
import { decodeWatermark } from '../../../src/modules/lake/export/export-watermark.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { ownFiles } from '../../support/own-files.ts';
import { identifierOf, WATERMARK_PLACE } from '../cluster/lake-plan.ts';
import { imageOf } from '../cluster/node-image.ts';
import type { SimulatedLake } from '../cluster/simulated-lake.ts';
import { TransactionalProducer } from '../cluster/transactions/transactional-producer.ts';
import { Violation } from '../raft-oracle.ts';
import { createExportedTopic, exportStage, restartAll } from './export-stage.ts';
import { killBrokers, takeOver } from './heirs.ts';
import { StoryCluster } from './story-cluster.ts';
import { TRANSACTION_PROPERTIES } from './transaction-stage.ts';

const TOPIC = 'orders';
const STEP_MS = 120_000;

export async function supersededRows(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  let heir: StoryCluster | undefined;
  let withoutRows = 0;
  const stage = exportStage(seed, {
    random,
    mode: 'raw',
    changed: (table, metadata) => {
      const { snapshots = [] } = metadata;
      const { watermark } = positionOf(metadata, WATERMARK_PLACE);
      if (table === TOPIC && watermark) withoutRows = decodeWatermark(watermark)?.withoutRows?.get(0) ?? 0;
      if (!diesBetween || table !== `${TOPIC}__superseded` || snapshots.length === 0) return;
      diesBetween = false;
      stage.time.soon(() => void restartAll(heir!));
    },
  });
  const { time, backup, lake } = stage;
  let diesBetween = random.chance(0.5);

  const old = new StoryCluster(seed, [1, 1, 1], TRANSACTION_PROPERTIES, stage);
  await old.form();
  await createExportedTopic(old, TOPIC, lake);
  const write = async (cluster: StoryCluster, by: string, count: number): Promise<string[]> => {
    const values = Array.from({ length: count }, (_, i) => `${by} ${i}`);
    for (const value of values)
      await cluster.append(TOPIC, Buffer.from(value), STEP_MS, 'A record is not acknowledged');
    return values;
  };
  const kept = await write(old, 'kept', random.between(1, 20));
  // A transaction that is open in the backup, and committed afterwards.
  const open = seed % 2 === 0 ? ['open'] : [];
  const producer = new TransactionalProducer({
    client: old.client,
    transactionalId: 'writer',
    topic: TOPIC,
    timeoutMs: STEP_MS,
    isRenewing: true,
  });
  for (const value of open) {
    await old.settle(
      producer.init().then(() => producer.write(0, [{ key: '', value }])),
      STEP_MS,
      'No transaction begins',
    );
  }
  await time.runFor(3_000);
  backup.bucket.faults.unavailable = true;
  const lost = [...open, ...(await write(old, 'lost', random.between(1, 20)))];
  if (open.length > 0) await old.settle(producer.end(true), STEP_MS, 'The transaction does not end');
  await untilRows(old, lake, TOPIC, [...kept, ...lost]);
  const { clusterId } = imageOf(old.nodes[0]!)!;
  for (const node of old.nodes) node.crash(random, true);
  backup.bucket.faults.unavailable = false;

  heir = new StoryCluster(seed + 1, [1, 1, 1], TRANSACTION_PROPERTIES, stage);
  await heir.form();
  lake.bucket.faults.lostAnswers = random.pick([0, 0.1]);
  await heir.settle(Promise.all([takeOver(heir, clusterId), killBrokers(heir)]), STEP_MS, 'Nobody takes over');
  await heir.until(() => heir!.groupIdOf(TOPIC) !== undefined, STEP_MS, 'The topic is not there');
  heir.oracle.restored(heir.groupIdOf(TOPIC)!, kept.length + open.length);
  await untilRows(heir, lake, `${TOPIC}__superseded`, lost, kept.length);
  await time.runFor(1_000);
  const added = await write(heir, 'new', random.between(1, 30));
  for (let faults = random.below(4); faults > 0; faults--) {
    const node = random.pick(heir.nodes);
    node.crash(random, random.chance(0.5));
    await time.runFor(random.below(1_500));
    if (node.state === 'down') node.start();
    await time.runFor(random.below(500));
  }
  lake.bucket.faults.lostAnswers = 0;
  await untilRows(heir, lake, TOPIC, [...kept, ...open.map(() => undefined), ...added]);
  if (withoutRows !== open.length) throw new Violation(`The table counts ${withoutRows} offsets without rows`);
  await untilRows(heir, lake, `${TOPIC}__superseded`, lost, kept.length);
}

/** Each value once, at its offset; undefined: that offset has no row. */
export async function untilRows(
  cluster: StoryCluster,
  lake: SimulatedLake,
  table: string,
  values: readonly (string | undefined)[],
  first = 0,
): Promise<void> {
  const expected = values.flatMap((value, i) => (value === undefined ? [] : `${first + i} ${value}`)).join();
  let found = '';
  const read = async (): Promise<true | undefined> => {
    const rows: [number, string][] = [];
    for await (const { content } of ownFiles(lake.tables.direct(), identifierOf(table))) {
      for (const { offset, value } of content.rows()) {
        rows.push([Number(offset), `${offset} ${Buffer.from(value as Uint8Array)}`]);
      }
    }
    found = rows
      .sort(([some], [other]) => some - other)
      .map(([, row]) => row)
      .join();
    return found === expected ? true : undefined;
  };
  await cluster.retry(read, STEP_MS, `Table ${table} does not get its rows`).catch((error: Error) => {
    throw error instanceof Violation ? new Violation(`${error.message}: ${found} instead of ${expected}`) : error;
  });
}
