/** Tables without a catalog. Each metadata version is a write-once file. */
import { parseJson } from '../../../src/iceberg/exact-json.ts';
import { FolderCatalog } from '../../../src/iceberg/folder-catalog.ts';
import type { TableMetadata } from '../../../src/iceberg/table-metadata.ts';
import type { TablePlace } from '../../../src/modules/lake/topic-exports.ts';
import type { ObjectStore } from '../../../src/std/object-store.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { SimulatedMachineTime, SimulatedTime } from '../simulated-clock.ts';
import type { SimulatedBucket } from '../simulated-object-store.ts';
import { DirectStore } from './direct-store.ts';
import { WAREHOUSE } from './lake-plan.ts';
import type { LakeTables, TableChanged } from './lake-tables.ts';

const VERSION = /\/([^/]+)\/metadata\/v(\d+)\.metadata\.json$/;
/** Written for each snapshot, before it is committed. */
const MANIFEST_LIST = /\/snap-[^/]+\.avro$/;
/** Attempts of a catalog to write one version. */
const VERSION_ATTEMPTS = 3;

export interface TablesInBucketOptions {
  readonly time: SimulatedTime;
  readonly bucket: SimulatedBucket;
  readonly random: SeededRandom;
  readonly changed: TableChanged;
}

export class TablesInBucket implements LakeTables {
  readonly coverage = {
    /** Versions that another writer or an earlier attempt had already created. */
    'lake.conflicts': 0,
    'lake.unanswered': 0,
    /** Commits whose outcome the writer could not determine. */
    'lake.unknown': 0,
  };
  readonly #options: TablesInBucketOptions;
  /** The latest version of each table. A late write that recreates an expired version is ignored. */
  readonly #versions = new Map<string, number>();

  constructor(options: TablesInBucketOptions) {
    this.#options = options;
    options.bucket.onStored = (key, content) => this.#stored(key, content);
  }

  connect(machine: SimulatedMachineTime): TablePlace {
    const store = this.#counted(this.#options.bucket.connect(machine));
    return { warehouse: { store, folder: WAREHOUSE.folder } };
  }

  shared(): FolderCatalog {
    return this.#open(this.#options.bucket.connect());
  }

  direct(): FolderCatalog {
    return this.#open(new DirectStore(this.#options.bucket));
  }

  loseNextSnapshot(lost: (() => void) | undefined): void {
    const { bucket, time } = this.#options;
    let hasSnapshot = false;
    bucket.onCall = (operation, key) => {
      hasSnapshot ||= MANIFEST_LIST.test(key);
      if (lost === undefined || !hasSnapshot || operation !== 'create' || !VERSION.test(key)) return;
      bucket.onCall = () => undefined;
      if (bucket.faults.unavailable || bucket.faults.denied) return;
      bucket.faults.lostAnswers = 1;
      time.soon(() => {
        bucket.faults.lostAnswers = 0;
        lost();
      });
    };
  }

  #open(store: ObjectStore): FolderCatalog {
    const { time, random } = this.#options;
    return new FolderCatalog({ store, warehouse: WAREHOUSE.folder, environment: { clock: time, random } });
  }

  #stored(key: string, content: Uint8Array): void {
    const [, name, version] = VERSION.exec(key) ?? [];
    if (name === undefined || Number(version) !== (this.#versions.get(name) ?? 0) + 1) return;
    this.#versions.set(name, Number(version));
    this.#options.changed(name, parseJson(Buffer.from(content).toString()) as TableMetadata);
  }

  #counted(store: ObjectStore): ObjectStore {
    const { coverage } = this;
    const unanswered = new Map<string, number>();
    return {
      location: store.location,
      create: async (key, content) => {
        if (!VERSION.test(key)) return store.create(key, content);
        try {
          const outcome = await store.create(key, content);
          if (outcome === 'exists') coverage['lake.conflicts']++;
          return outcome;
        } catch (error) {
          const times = (unanswered.get(key) ?? 0) + 1;
          unanswered.set(key, times);
          coverage['lake.unanswered']++;
          if (times === VERSION_ATTEMPTS) coverage['lake.unknown']++;
          throw error;
        }
      },
      put: (key, content) => store.put(key, content),
      read: (key, range) => store.read(key, range),
      sizeOf: (key) => store.sizeOf(key),
      list: (prefix, after) => store.list(prefix, after),
      remove: (keys) => store.remove(keys),
    };
  }
}
