/** The Iceberg export that a seed draws: catalog, topics, mode and faults. */
import type { TableIdentifier } from '../../../src/iceberg/catalog.ts';
import type { TableMode } from '../../../src/modules/lake/export/encoder.ts';
import { WATERMARK_PREFIX } from '../../../src/modules/lake/export/export-watermark.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';

/** Bucket faults, and table maintenance by other engines. */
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
const REPLAYS = ['replayRejects'] as const;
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
export const LAKE_FAULTS = [...BUCKET_LAKE_FAULTS, ...REPLAYS, ...CATALOG_FAULTS, 'changeLayout'] as const;
export type LakeFault = (typeof LAKE_FAULTS)[number];

export function isLakeFault(fault: string): fault is LakeFault {
  return (LAKE_FAULTS as readonly string[]).includes(fault);
}

const CATALOG_KINDS = ['upgrading', 'Polaris', 'Glue', 'Nessie', 'Nessie'] as const;

export interface LakePlan {
  readonly seed: number;
  /** `json` has a column for each field, and a dead-letter table. */
  readonly mode: TableMode;
  /** A REST catalog. Otherwise the tables exist only as files in the bucket. */
  readonly hasCatalog: boolean;
  /** The vendor whose habits the catalog has. With `upgrading`, every other process tags tables as older brokers do. */
  readonly catalogKind?: (typeof CATALOG_KINDS)[number];
  /** Broker properties. */
  readonly properties: Readonly<Record<string, string>>;
  readonly topicConfigs: Readonly<Record<string, string>>;
  /** The maximum round trip of a call. */
  readonly latencyMs: number;
  readonly faultEveryMs: number;
  /** The tables exist before the topics, with other column ids than brokers would assign. */
  readonly hasOlderTables: boolean;
  /** The tables start without `_kafka_rest`, and the run ends with a replay of the dead letters. */
  readonly endsReplayed: boolean;
  /** The run ends with brokers verifying their tables. */
  readonly endsVerified: boolean;
}

export const WATERMARK_PLACE = { prefix: WATERMARK_PREFIX, tag: 'flotilla' } as const;
export const WAREHOUSE = { bucket: 'simulated', folder: 'lake', namespace: 'kafka' } as const;

export function identifierOf(name: string): TableIdentifier {
  return { namespace: [WAREHOUSE.namespace], name };
}

/** The name of the dead-letter table. A dead-letter table maps to itself. */
export function rejectsOf(name: string): string {
  return name.endsWith('__rejects') ? name : `${name}__rejects`;
}

/** Selects nearly a quarter of the seeds. */
const LAKES = { from: 0.395, to: 0.625 };
/** A retention hold limit that no run reaches. */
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
    // A table with inferred columns rejects almost no records.
    hasOlderTables: plan.hasOlderTables || endsReplayed || (mode === 'json' && random.chance(0.5)),
    endsReplayed,
    endsVerified: random.chance(0.5),
    ...(hasCatalog && { catalogKind: random.pick(CATALOG_KINDS) }),
  };
  const layouts = mode === 'json' && !endsReplayed && random.chance(0.7) ? (['changeLayout'] as const) : [];
  return { lake, faults: [...faults, ...replays, ...catalogFaults, ...layouts] };
}
