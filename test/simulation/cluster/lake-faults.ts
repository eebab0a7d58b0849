/** Injects faults into the bucket, the catalog and the exported tables. Counts those that took effect. */
import { TableError } from '../../../src/iceberg/table-error.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { type CatalogFaults, HEALTHY_CATALOG } from '../simulated-catalog.ts';
import type { SimulatedTime } from '../simulated-clock.ts';
import { type BucketFaults, HEALTHY_BUCKET } from '../simulated-object-store.ts';
import type { ClusterPlan } from './cluster-plan.ts';
import type { LakeOperator } from './lake-operator.ts';
import { LAKE_FAULTS, type LakeFault } from './lake-plan.ts';
import { TYPED } from './schemas/typed-records.ts';
import type { SimulatedLake } from './simulated-lake.ts';
import { LAYOUTS } from './table-layouts.ts';
import { TableMaintenance } from './table-maintenance.ts';
import type { Tempo } from './tempo.ts';

export interface LakeFaultsOptions {
  readonly time: SimulatedTime;
  readonly plan: ClusterPlan;
  readonly lake: SimulatedLake;
  readonly operator: LakeOperator;
  readonly tempo: Tempo;
  /** The tables that have rows. */
  readonly tables: () => readonly string[];
  /** The topics that have dead letters. */
  readonly rejecting: () => readonly string[];
  /** Deletes the oldest records of the trimmed topic. Returns false if there are none. */
  readonly deleteRecords: () => boolean;
  readonly fail: (error: unknown) => void;
  readonly log: (line: string) => void;
}

/** Long enough for records to arrive and be read during the outage. */
const AWAY_MS = 800;
/** The share of writes that a fault affects. */
const SHARES = [0.2, 0.7];
/** The share of replays before which the column is fixed. */
const COLUMN_FIX_SHARE = 0.3;

type Harm = Partial<BucketFaults & CatalogFaults>;

/** Temporary faults and their targets. */
const HARMS = {
  lostBucketAnswers: ['bucket', (random) => ({ lostAnswers: random.pick(SHARES) })],
  failedBucketWrites: ['bucket', (random) => ({ failedWrites: random.pick(SHARES) })],
  lateBucketWrites: ['bucket', (random) => ({ lateWrites: random.pick(SHARES) })],
  bucketUnavailable: ['bucket', () => ({ unavailable: true })],
  bucketDenied: ['bucket', () => ({ denied: true })],
  slowBucket: ['bucket', (random) => ({ slowness: random.pick([5, 50]) })],
  catalogUnavailable: ['catalog', () => ({ unavailable: true })],
  catalogDenied: ['catalog', () => ({ denied: true })],
  slowCatalog: ['catalog', (random) => ({ slowness: random.pick([5, 50]) })],
  failedCatalogChanges: ['catalog', (random) => ({ failedChanges: random.pick(SHARES) })],
  lostCatalogAnswers: ['catalog', (random) => ({ lostAnswers: random.pick(SHARES) })],
  lateCatalogChanges: ['catalog', (random) => ({ lateChanges: random.pick(SHARES) })],
  repeatedCatalogChanges: ['catalog', (random) => ({ repeatedChanges: random.pick(SHARES) })],
  refusedCommits: ['catalog', (random) => ({ refusedCommits: random.pick(SHARES) })],
  staleCatalogReads: ['catalog', (random) => ({ staleReads: random.pick(SHARES) })],
} as const satisfies Partial<Record<LakeFault, readonly ['bucket' | 'catalog', (random: SeededRandom) => Harm]>>;
const HEALTHY: Readonly<Record<'bucket' | 'catalog', Harm>> = { bucket: HEALTHY_BUCKET, catalog: HEALTHY_CATALOG };

export class LakeFaults {
  readonly effects: Record<string, number> = {};
  readonly #options: LakeFaultsOptions;
  readonly #faults: readonly LakeFault[];
  readonly #maintenance: TableMaintenance;
  #isActive = false;

  constructor(options: LakeFaultsOptions) {
    this.#options = options;
    const { plan, time, lake } = options;
    this.#faults = LAKE_FAULTS.filter((fault) => plan.faults.includes(fault));
    this.#maintenance = new TableMaintenance(time, lake);
  }

  start(): void {
    this.#isActive = true;
    // Arm this at once: it needs a commit, so it would rarely strike by chance.
    if (this.#faults.includes('commitUnanswered')) this.#inject('commitUnanswered');
    this.#schedule();
  }

  stop(): void {
    const { bucket, catalog, tables } = this.#options.lake;
    this.#isActive = false;
    tables.loseNextSnapshot(undefined);
    Object.assign(bucket.faults, HEALTHY_BUCKET);
    if (catalog !== undefined) Object.assign(catalog.faults, HEALTHY_CATALOG);
  }

  #schedule(): void {
    const { time, lake, tempo } = this.#options;
    if (!this.#isActive || this.#faults.length === 0) return;
    time.after(lake.random.next() * 2 * lake.plan.faultEveryMs * tempo.scale, () => {
      // Where nothing was exported yet, little can be lost.
      const isWorthIt = this.#options.tables().length > 0 || lake.random.chance(0.1);
      if (this.#isActive && isWorthIt) this.#inject(lake.random.pick(this.#faults));
      this.#schedule();
    });
  }

  #inject(fault: LakeFault): void {
    const { log, lake, tables, rejecting } = this.#options;
    log(`fault ${fault}`);
    switch (fault) {
      case 'commitUnanswered':
        return this.#loseCommit(fault);
      case 'expireSnapshots':
        return this.#care(fault, tables(), (table) => this.#maintenance.expireSnapshots(table));
      case 'rewriteTable':
        return this.#care(fault, tables(), (table) => this.#maintenance.rewrite(table));
      case 'replayRejects':
        return this.#care(fault, rejecting(), (topic) => this.#replay(topic));
      case 'changeLayout':
        return this.#care(
          fault,
          tables().filter((name) => name !== TYPED),
          (topic) => this.#options.operator.configure(topic, lake.random.pick(LAYOUTS)),
        );
      case 'deleteUnexported':
        return this.#deleteUnexported(fault);
      case 'revokedTokens':
        lake.catalog?.revokeTokens();
        return this.#count(fault);
      default:
        return this.#hurt(fault);
    }
  }

  /** The next snapshot commits without a response, and an outage then keeps the exporter from checking it. */
  #loseCommit(fault: LakeFault): void {
    const { tables, random, catalog } = this.#options.lake;
    tables.loseNextSnapshot(() => {
      this.#count(fault);
      if (!this.#isActive) return;
      this.#hurt(
        catalog === undefined
          ? random.pick(['bucketDenied', 'bucketDenied', 'bucketUnavailable'])
          : random.pick(['catalogDenied', 'catalogDenied', 'catalogUnavailable']),
      );
    });
  }

  /** Deletes records that arrived during a bucket outage. */
  #deleteUnexported(fault: LakeFault): void {
    const { time, lake, deleteRecords } = this.#options;
    this.#hurt('bucketUnavailable', AWAY_MS);
    time.after(lake.random.between(100, AWAY_MS), () => {
      if (this.#isActive && deleteRecords()) this.#count(fault);
    });
  }

  /** Applies a temporary fault. It counts only if a call was made meanwhile. */
  #hurt(fault: keyof typeof HARMS, atLeastMs = 0): void {
    const { lake, time, tempo } = this.#options;
    const { random } = lake;
    const [which, draw] = HARMS[fault];
    const place = lake[which];
    if (place === undefined) return;
    const { calls } = place;
    const harm: Harm = draw(random);
    Object.assign(place.faults, harm);
    time.after(atLeastMs + random.next() * random.pick([100, 100, 500, 4_000]) * tempo.faultScale, () => {
      if (place.calls > calls) this.#count(fault);
      for (const name of Object.keys(harm) as (keyof Harm)[]) {
        Object.assign(place.faults, { [name]: HEALTHY[which][name] });
      }
    });
  }

  /** Returns whether there were dead letters to replay. */
  async #replay(topic: string): Promise<boolean> {
    const { operator, lake } = this.#options;
    if (lake.random.chance(COLUMN_FIX_SHARE)) await operator.fixColumn(topic);
    const result = await operator.replay(topic);
    return result !== undefined && result.replayed + result.rejects > 0;
  }

  /** `work` gives false if there was nothing to do. */
  #care(fault: LakeFault, names: readonly string[], work: (table: string) => Promise<boolean>): void {
    const { lake, fail, log } = this.#options;
    if (names.length === 0) return;
    const table = lake.random.pick(names);
    work(table).then(
      (isDone) => {
        if (isDone) this.#count(fault);
      },
      (error: unknown) => {
        if (error instanceof TableError && error.kind !== 'unsupported') log(`${fault} of ${table}: ${error.message}`);
        else fail(error);
      },
    );
  }

  #count(fault: LakeFault): void {
    this.effects[fault] = (this.effects[fault] ?? 0) + 1;
  }
}
