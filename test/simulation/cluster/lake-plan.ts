/** What a seed decides about the lake of its cluster, if it has one: where tables are, which topics go there and how, and what happens to the bucket. */
import type { TableIdentifier } from '../../../src/iceberg/catalog.ts';
import type { TableMode } from '../../../src/modules/lake/export/encoder.ts';
import { WATERMARK_PREFIX } from '../../../src/modules/lake/export/export-watermark.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';

/** Of the bucket, and of people who maintain its tables. */
const BUCKET_LAKE_FAULTS = [
  'lostBucketAnswers',
  'failedBucketWrites',
  'lateBucketWrites',
  'bucketUnavailable',
  'bucketDenied',
  'slowBucket',
  'commitUnanswered',
  'expireSnapshots',
  'rewriteTable',
  'deleteUnexported',
] as const;
/** Of those who care for what does not fit its table. */
const REPLAYS = ['replayRejects'] as const;
/** Of a catalog. */
const CATALOG_FAULTS = [
  'catalogUnavailable',
  'catalogDenied',
  'slowCatalog',
  'failedCatalogChanges',
  'lostCatalogAnswers',
  'lateCatalogChanges',
  'repeatedCatalogChanges',
  'refusedCommits',
  'staleCatalogReads',
  'revokedTokens',
] as const;
export const LAKE_FAULTS = [...BUCKET_LAKE_FAULTS, ...REPLAYS, ...CATALOG_FAULTS] as const;
export type LakeFault = (typeof LAKE_FAULTS)[number];

export function isLakeFault(fault: string): fault is LakeFault {
  return (LAKE_FAULTS as readonly string[]).includes(fault);
}

export interface LakePlan {
  readonly seed: number;
  /** Whether tables have a column for each field of a value, and another table for what does not fit. */
  readonly mode: TableMode;
  /** Tables are kept by a REST catalog, or by the files in the bucket alone. */
  readonly hasCatalog: boolean;
  /** Of the brokers. */
  readonly properties: Readonly<Record<string, string>>;
  /** Of the topics that are exported. */
  readonly topicConfigs: Readonly<Record<string, string>>;
  /** Of a call, both ways, at most. */
  readonly latencyMs: number;
  readonly faultEveryMs: number;
  /** Somebody made the tables before there were topics; the columns have other ids than in tables that brokers make. */
  readonly hasOlderTables: boolean;
  /** In the end all that fits by then is taken in. */
  readonly endsReplayed: boolean;
  /** In the end brokers compare their tables with what they exported. */
  readonly endsVerified: boolean;
}

/** Where tables have their watermark. */
export const WATERMARK_PLACE = { prefix: WATERMARK_PREFIX, tag: 'flotilla' } as const;
export const WAREHOUSE = { bucket: 'simulated', folder: 'lake', namespace: 'kafka' } as const;

export function identifierOf(name: string): TableIdentifier {
  return { namespace: [WAREHOUSE.namespace], name };
}

/** The table beside that of a topic, for records that do not fit; also its own. */
export function rejectsOf(name: string): string {
  return name.endsWith('__rejects') ? name : `${name}__rejects`;
}

/** Which seeds have one: nearly a quarter, and none of those that found something before there were lakes. */
const LAKES = { from: 0.395, to: 0.625 };
/** The smallest limit of bytes that wait for the lake that a run never reaches. */
export const ROOMY_HOLD_BYTES = 2 ** 30;

export function drawLake(random: SeededRandom): { readonly lake: LakePlan; readonly faults: LakeFault[] } | undefined {
  const lot = random.next();
  if (lot < LAKES.from || lot >= LAKES.to) return undefined;
  const faults = BUCKET_LAKE_FAULTS.filter(() => random.chance(0.5));
  const plan = {
    seed: random.uint32(),
    properties: {
      'iceberg.namespace': WAREHOUSE.namespace,
      'iceberg.retention.hold.bytes': `${random.pick([ROOMY_HOLD_BYTES, ROOMY_HOLD_BYTES, 20_000])}`,
    },
    topicConfigs: {
      'iceberg.enable': 'true',
      'iceberg.commit.interval.ms': `${random.pick([100, 300, 1_000])}`,
      'iceberg.partition.spec': random.pick(['none', 'day(timestamp)']),
    },
    latencyMs: random.pick([2, 10, 50]),
    faultEveryMs: random.pick([200, 600]),
    hasOlderTables: random.chance(0.3),
  };
  const mode = random.pick(['raw', 'json'] as const);
  const hasCatalog = random.chance(0.5);
  const replays = REPLAYS.filter(() => mode === 'json' && random.chance(0.7));
  const catalogFaults = CATALOG_FAULTS.filter(() => hasCatalog && random.chance(0.4));
  const place: Record<string, string> = hasCatalog
    ? { 'iceberg.catalog.uri': 'http://catalog' }
    : { 'iceberg.warehouse': `s3://${WAREHOUSE.bucket}/${WAREHOUSE.folder}` };
  const endsReplayed = mode === 'json' && random.chance(0.5);
  const lake = {
    ...plan,
    mode,
    hasCatalog,
    properties: { ...place, ...plan.properties },
    topicConfigs: { ...plan.topicConfigs, ...(mode === 'raw' ? {} : { 'iceberg.mode': mode }) },
    // Where a table takes its columns from the records, nearly all of them fit.
    hasOlderTables: plan.hasOlderTables || endsReplayed || (mode === 'json' && random.chance(0.5)),
    endsReplayed,
    endsVerified: random.chance(0.5),
  };
  return { lake, faults: [...faults, ...replays, ...catalogFaults] };
}
