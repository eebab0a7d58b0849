/** The Iceberg export that a seed draws: catalog, topics, mode and faults. */
import type { TableIdentifier } from '../../../src/iceberg/catalog.ts';
import type { TableMode } from '../../../src/modules/lake/export/encoder.ts';
import { WATERMARK_PREFIX } from '../../../src/modules/lake/export/export-watermark.ts';
import { type Draw, drawFaults } from './draw.ts';

/** Bucket faults, and table maintenance by other engines. Each has its share of the plans with an export. */
const BUCKET_FAULTS = {
  lostBucketAnswers: 0.5,
  failedBucketWrites: 0.5,
  lateBucketWrites: 0.5,
  bucketUnavailable: 0.5,
  bucketDenied: 0.5,
  slowBucket: 0.5,
  commitUnanswered: 0.5,
  expireSnapshots: 0.5,
  rewriteTable: 0.5,
  deleteUnexported: 0.5,
};
const JSON_FAULTS = { replayRejects: 0.7, changeLayout: 0.7 };
const CATALOG_FAULTS = {
  catalogUnavailable: 0.4,
  catalogDenied: 0.4,
  slowCatalog: 0.4,
  failedCatalogChanges: 0.4,
  lostCatalogAnswers: 0.4,
  lateCatalogChanges: 0.4,
  repeatedCatalogChanges: 0.4,
  refusedCommits: 0.4,
  staleCatalogReads: 0.4,
  revokedTokens: 0.4,
};
const FAULTS = { ...BUCKET_FAULTS, ...JSON_FAULTS, ...CATALOG_FAULTS };
export type LakeFault = keyof typeof FAULTS;
export const LAKE_FAULTS = Object.keys(FAULTS) as readonly LakeFault[];

export function isLakeFault(fault: string): fault is LakeFault {
  return fault in FAULTS;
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

const SHARE = 0.23;
/** A retention hold limit that no run reaches. */
export const ROOMY_HOLD_BYTES = 2 ** 30;

export function drawLake(draw: Draw, isLong: boolean): LakePlan | undefined {
  if (!draw('lake').chance(SHARE)) return undefined;
  const mode = draw('lake.mode').pick(['raw', 'json'] as const);
  const hasCatalog = draw('lake.hasCatalog').chance(0.5);
  const endsReplayed = mode === 'json' && draw('lake.endsReplayed').chance(0.5);
  return {
    seed: draw('lake.seed').uint32(),
    mode,
    hasCatalog,
    ...(hasCatalog && { catalogKind: draw('lake.catalogKind').pick(CATALOG_KINDS) }),
    properties: {
      ...(hasCatalog
        ? { 'iceberg.catalog.uri': 'http://catalog' }
        : { 'iceberg.warehouse': `s3://${WAREHOUSE.bucket}/${WAREHOUSE.folder}` }),
      'iceberg.namespace': WAREHOUSE.namespace,
      'iceberg.retention.hold.bytes': `${draw('iceberg.retention.hold.bytes').pick([ROOMY_HOLD_BYTES, ROOMY_HOLD_BYTES, 20_000])}`,
    },
    topicConfigs: {
      'iceberg.enable': 'true',
      // Each commit rewrites a list of all snapshots: thousands of them would take all the time of a long run.
      'iceberg.commit.interval.ms': `${draw('iceberg.commit.interval.ms').pick([100, 300, 1_000]) * (isLong ? 10 : 1)}`,
      'iceberg.partition.spec': draw('iceberg.partition.spec').pick(['none', 'day(timestamp)']),
      ...(mode === 'json' && { 'iceberg.mode': mode }),
    },
    latencyMs: draw('lake.latencyMs').pick([2, 10, 50]),
    faultEveryMs: draw('lake.faultEveryMs').pick([200, 600]),
    // A table with inferred columns rejects almost no records.
    hasOlderTables: endsReplayed || draw('lake.hasOlderTables').chance(mode === 'json' ? 0.65 : 0.3),
    endsReplayed,
    endsVerified: draw('lake.endsVerified').chance(0.5),
  };
}

export function drawLakeFaults(draw: Draw, { mode, hasCatalog, endsReplayed }: LakePlan): LakeFault[] {
  return [
    ...drawFaults(draw, BUCKET_FAULTS),
    ...(mode === 'json' ? drawFaults(draw, JSON_FAULTS) : []),
    ...(hasCatalog ? drawFaults(draw, CATALOG_FAULTS) : []),
  ].filter((fault) => fault !== 'changeLayout' || !endsReplayed);
}
