/** Another engine that expires snapshots and merges files while brokers write, with no grace period for queries. */
import type { Catalog } from '../../../src/iceberg/catalog.ts';
import { CatalogMaintenance } from '../../../src/iceberg/catalog-maintenance.ts';
import type { FinishedRewrite } from '../../../src/iceberg/rewrite-files.ts';
import { currentSchema } from '../../../src/iceberg/table-metadata.ts';
import { InlineEncoder } from '../../../src/modules/lake/export/encoding/inline-encoder.ts';
import { toHex } from '../../../src/std/hex.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { SimulatedTime } from '../simulated-clock.ts';
import { identifierOf, WATERMARK_PLACE } from './lake-plan.ts';
import type { SimulatedLake } from './simulated-lake.ts';

const TIMEOUT_MS = 10_000;
const REWRITES = { targetBytes: 2 ** 20, filesMin: 2, isReadable: () => true };

export class TableMaintenance {
  readonly #catalog: Catalog;
  readonly #environment: {
    readonly clock: SimulatedTime;
    readonly timers: SimulatedTime;
    readonly random: SeededRandom;
  };

  constructor(time: SimulatedTime, lake: SimulatedLake) {
    this.#environment = { clock: time, timers: time, random: lake.random.fork() };
    this.#catalog = lake.tables.shared();
  }

  /** False if there was nothing to do. */
  async expireSnapshots(name: string): Promise<boolean> {
    const count = await this.#snapshots(name);
    await this.#of(name).maintain();
    return (await this.#snapshots(name)) < count;
  }

  /** Returns false if there was nothing to do, or another commit won. */
  async rewrite(name: string): Promise<boolean> {
    const maintenance = this.#of(name);
    const planned = await maintenance.planRewrites(REWRITES);
    const table = await this.#catalog.load(identifierOf(name), 'refs');
    if (table === undefined || planned.length === 0) return false;
    const finished: FinishedRewrite[] = [];
    for (const rewrite of planned) {
      const contents = await Promise.all(rewrite.files.map(({ path }) => table.files.read(path)));
      const present = contents.filter((content) => content !== undefined);
      if (present.length < contents.length) return false;
      const { content, ...file } = await new InlineEncoder().merge(currentSchema(table.metadata), present);
      const path = `${table.metadata.location}/data/merged-${toHex(this.#environment.random.bytes(8))}.parquet`;
      await table.files.create(path, content);
      finished.push({ rewrite, file: { ...file, path } });
    }
    return (await maintenance.rewrite(finished)) === 'replaced';
  }

  #of(name: string): CatalogMaintenance {
    const limits = { snapshotAgeMaxMs: 0, graceMs: 0, timeoutMs: TIMEOUT_MS };
    const options = { ...identifierOf(name), watermark: WATERMARK_PLACE, ...limits };
    return new CatalogMaintenance(this.#catalog, options, this.#environment);
  }

  async #snapshots(name: string): Promise<number> {
    return (await this.#catalog.load(identifierOf(name), 'all'))?.metadata.snapshots?.length ?? 0;
  }
}
