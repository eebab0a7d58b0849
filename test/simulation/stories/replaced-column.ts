/**
 * Three fields of integers each get their first fraction. While the exporter converts the files, another writer first
 * merges them, and then adds one. The third commit loses its response, and all brokers crash. No value may be lost.
 */

import { CatalogMaintenance } from '../../../src/iceberg/catalog-maintenance.ts';
import { currentSchema, type TableMetadata } from '../../../src/iceberg/table-metadata.ts';
import { mergeFiles } from '../../../src/modules/lake/export/encoding/merge-files.ts';
import { isOwnFile, newFilePath } from '../../../src/modules/lake/export/own-file.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { OtherEngine } from '../../support/other-engine.ts';
import { ownFiles } from '../../support/own-files.ts';
import { identifierOf, WATERMARK_PLACE } from '../cluster/lake-plan.ts';
import { Violation } from '../raft-oracle.ts';
import { createExportedTopic, exportStage, restartAll } from './export-stage.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const TABLE = identifierOf(TOPIC);
const STEP_MS = 120_000;

export async function replacedColumn(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  let metadata: TableMetadata | undefined;
  const stage = exportStage(seed, {
    random,
    mode: 'json',
    hasCatalog: seed % 2 === 0,
    changed(table, next) {
      if (table === TOPIC) metadata = next;
    },
  });
  const { time, lake } = stage;
  const cluster = new StoryCluster(seed, undefined, {}, stage);
  const catalog = lake.tables.direct();
  const machine = { clock: time, timers: time, random };
  const expected: string[] = [];
  let sent = 0;

  function send(a: number, b: number, c: number): Promise<void> {
    sent++;
    expected.push(`${[a, b, c]}`);
    return cluster.append(TOPIC, Buffer.from(JSON.stringify({ a, b, c })), STEP_MS, 'A record is not acknowledged');
  }

  /** Finds the columns by their ids, as engines do. */
  async function readRows(): Promise<string[]> {
    const fields = currentSchema(metadata!).fields.filter(({ name }) => !name.startsWith('_kafka_'));
    const rows: string[] = [];
    for await (const { content } of ownFiles(catalog, TABLE))
      rows.push(...content.rows().map((row) => `${fields.map(({ id, name }) => content.leaf(id) && row[name])}`));
    return rows;
  }

  async function compare(): Promise<void> {
    const isExported = (): boolean =>
      metadata?.properties?.['flotilla.next-offsets']?.startsWith(`0:${sent}@`) === true;
    await cluster.until(isExported, STEP_MS, 'A record is not exported');
    const [found, wanted] = [await cluster.step(readRows()), expected].map((rows) => rows.toSorted().join(' '));
    if (found !== wanted) throw new Violation(`The table has the rows ${found} instead of ${wanted}`);
  }

  /** Writes all rows to one new file, which replaces the others or is added to them. */
  async function copyRows(isMerge: boolean): Promise<void> {
    const options = { ...TABLE, watermark: WATERMARK_PLACE, snapshotAgeMaxMs: 0, graceMs: 0, timeoutMs: STEP_MS };
    const maintenance = new CatalogMaintenance(catalog, options, machine);
    const [rewrite] = await maintenance.planRewrites({ targetBytes: 2 ** 20, filesMin: 1, isReadable: isOwnFile });
    const { files } = (await catalog.load(TABLE, 'refs'))!;
    const contents = await Promise.all(rewrite!.files.map(async ({ path }) => (await files.read(path))!));
    const { content, ...facts } = mergeFiles(currentSchema(metadata!), contents);
    const file = { ...facts, path: newFilePath(metadata!.location, random) };
    await files.create(file.path, content);
    const outcome = isMerge
      ? await maintenance.rewrite([{ rewrite: rewrite!, file }])
      : await new OtherEngine(catalog, TABLE, machine).insert(file);
    if (outcome === 'outdated') throw new Violation('The merge came after the conversion');
  }

  function duringConversion(act: () => Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      lake.bucket.onCall = (operation, key) => {
        if (operation !== 'read' || !isOwnFile(key)) return;
        lake.bucket.onCall = () => undefined;
        resolve(act());
      };
    });
  }

  await cluster.form();
  await createExportedTopic(cluster, TOPIC, lake);
  for (const value of [20, -30]) {
    await send(value, value + 1, value + 2);
    await compare();
  }

  const merged = duringConversion(() => copyRows(true));
  await send(12.5, 1, 2);
  await compare();
  await cluster.step(merged);

  expected.push(...expected);
  const added = duringConversion(() => copyRows(false));
  await send(3, 0.25, 4);
  await compare();
  await cluster.step(added);

  let isLost = false;
  lake.tables.loseNextSnapshot(() => {
    isLost = true;
  });
  await send(5, 6, -7.75);
  await cluster.until(() => isLost, STEP_MS, 'Nothing is committed');
  await cluster.step(restartAll(cluster));
  await compare();
}
