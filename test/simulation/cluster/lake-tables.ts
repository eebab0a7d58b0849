/** The simulated Iceberg tables, in a REST catalog or only in the bucket. */
import type { Catalog } from '../../../src/iceberg/catalog.ts';
import type { TableMetadata } from '../../../src/iceberg/table-metadata.ts';
import type { TablePlace } from '../../../src/modules/lake/topic-exports.ts';
import type { SimulatedMachineTime } from '../simulated-clock.ts';
import type { Coverage } from './coverage.ts';

/** Called synchronously for each new table state. */
export type TableChanged = (name: string, metadata: TableMetadata) => void;

export interface LakeTables {
  /** Counts commit outcomes. */
  readonly coverage: Coverage;
  /** Access for a broker process. */
  connect(machine: SimulatedMachineTime): TablePlace;
  /** Access for another engine, which never crashes. */
  shared(): Catalog;
  /** Access without latency or faults. */
  direct(): Catalog;
  /** Drops the response to the next snapshot commit, then calls `lost`. Undefined cancels this. */
  loseNextSnapshot(lost: (() => void) | undefined): void;
}
