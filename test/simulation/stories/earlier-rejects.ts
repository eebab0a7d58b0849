/**
 * A topic whose records were all rejected is deleted and created again. The new topic's exporter dies after it has
 * committed rejects and before it commits the rows. The next one must leave out those rejects, and no other record.
 */

import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { ownFiles } from '../../support/own-files.ts';
import { identifierOf } from '../cluster/lake-plan.ts';
import { createExportedTopic, exportStage, restartAll } from './export-stage.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const REJECTS = `${TOPIC}__rejects`;
const RECORDS = 12;
const STEP_MS = 120_000;

export async function earlierRejects(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  let diesBetween = true;
  const stage = exportStage(seed, {
    random,
    mode: 'json',
    changed: (table, { snapshots = [] }) => {
      const hasNewRejects = snapshots.some(({ summary }) => Number(summary['total-records']) > RECORDS);
      if (!diesBetween || table !== REJECTS || !hasNewRejects) return;
      diesBetween = false;
      stage.time.soon(() => void restartAll(cluster));
    },
  });
  const cluster = new StoryCluster(seed, [1, 1, 1], {}, stage);
  const write = async (values: readonly string[]): Promise<void> => {
    await createExportedTopic(cluster, TOPIC, stage.lake);
    const batch = encodeRecordBatch(values.map((value) => ({ timestamp: 1, value: Buffer.from(value) })));
    await cluster.appendBatch(TOPIC, batch, STEP_MS, 'The records are not acknowledged');
  };
  const untilOffsets = (table: string, offsets: readonly number[]): Promise<true> => {
    const read = async (): Promise<true | undefined> => {
      const found: number[] = [];
      for await (const { content } of ownFiles(stage.lake.tables.direct(), identifierOf(table))) {
        found.push(...content.rows().map((row) => Number(row.offset ?? row._kafka_offset)));
      }
      return sorted(found) === sorted(offsets) || undefined;
    };
    return cluster.retry(read, STEP_MS, `Table ${table} does not get offsets ${sorted(offsets)}`);
  };

  await cluster.form();
  const offsets = Array.from({ length: RECORDS }, (_, offset) => offset);
  await write(offsets.map((offset) => `earlier ${offset}`));
  await untilOffsets(REJECTS, offsets);
  await stage.time.runFor(1_000);
  await cluster.deleteTopic(TOPIC);

  const fitting = offsets.filter((offset) => offset === 1 || (offset > 1 && random.chance(0.5)));
  await write(offsets.map((offset) => (fitting.includes(offset) ? `{"n":${offset}}` : `later ${offset}`)));
  await untilOffsets(TOPIC, fitting);
  await untilOffsets(REJECTS, [...offsets, ...offsets.filter((offset) => !fitting.includes(offset))]);
}

function sorted(offsets: readonly number[]): string {
  return offsets.toSorted((some, other) => some - other).join();
}
