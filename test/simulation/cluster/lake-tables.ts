/** Who keeps the tables of a simulated lake: a catalog, or nobody but the files in its bucket. */
import type { Catalog } from '../../../src/iceberg/catalog.ts';
import type { TableMetadata } from '../../../src/iceberg/table-metadata.ts';
import type { TablePlace } from '../../../src/modules/lake/topic-exports.ts';
import type { SimulatedMachineTime } from '../simulated-clock.ts';
import type { Coverage } from './coverage.ts';

/** Called with each state that a table gets, at that moment. */
export type TableChanged = (name: string, metadata: TableMetadata) => void;

export interface LakeTables {
  /** What became of commits. */
  readonly coverage: Coverage;
  /** As the exports of a process reach them. */
  connect(machine: SimulatedMachineTime): TablePlace;
  /** As another engine reaches them, that never ends. */
  shared(): Catalog;
  /** As somebody sees them to whom nothing happens. */
  direct(): Catalog;
  /** The next snapshot is committed, and who made it gets no answer. `lost` is called right after that; undefined: none is lost. */
  loseNextSnapshot(lost: (() => void) | undefined): void;
}
