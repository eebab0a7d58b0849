/** The backup bucket of a simulated cluster, with faults. Times and sizes are scaled down to fit short runs. */

import type { BrokerCore } from '../../../src/broker/module.ts';
import { RemoteStorage } from '../../../src/modules/backup/remote-storage.ts';
import type { OpenStore } from '../../../src/std/object-store.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { SimulatedMachineTime, SimulatedTime } from '../simulated-clock.ts';
import { type BucketFaults, HEALTHY_BUCKET, LATE_MS, SimulatedBucket } from '../simulated-object-store.ts';
import { BACKUP_BUCKET, type BackupPlan } from './backup-plan.ts';
import type { Tempo } from './tempo.ts';

/** This outlasts a late write and its latency, even on a clock that runs 50% fast. */
export const FAILED_UPLOADS_MS = 1.6 * LATE_MS;

const KIB = 1024;
const RULES = {
  joined: 3,
  fullBytes: 16 * KIB,
  objectBytes: 24 * KIB,
  singleBytes: 4 * KIB,
  packBytes: 16 * KIB,
  packPoints: 8,
  listRows: 4,
  listEdge: 2,
  listsPerRound: 6,
};
const TIER_RULES = {
  objectBytes: 24 * KIB,
  indexIntervalBytes: 2 * KIB,
  chunkBytes: 6 * KIB,
  deletedTopicsMs: 1_500,
  auditMs: 10_000,
  auditTurns: 2,
  listRows: 4,
  listEdge: 2,
  droppedMs: 1_500,
  failedUploadsMs: FAILED_UPLOADS_MS,
};
const POINTS_KEPT = { recentPoints: 6, recentMs: 1_000, step: 4 };
const SWEEP_MS = 1_500;
const LATE_WRITES = 0.5;
const FAULTS: readonly Partial<BucketFaults>[] = [
  { lostAnswers: 0.5 },
  { failedWrites: 0.5 },
  { lateWrites: LATE_WRITES },
  { unavailable: true },
  { denied: true },
  { full: true },
  { slowness: 20 },
];

export class SimulatedBackup {
  readonly bucket: SimulatedBucket;
  faults = 0;
  readonly plan: BackupPlan;
  readonly #time: SimulatedTime;
  readonly #random: SeededRandom;
  #isHurt = false;

  constructor(time: SimulatedTime, plan: BackupPlan) {
    this.#time = time;
    this.plan = plan;
    this.#random = new SeededRandom(plan.seed);
    const latencyMs = (random: SeededRandom): number => plan.latencyMs * (0.2 + random.next() * 0.8);
    this.bucket = new SimulatedBucket(time, { seed: this.#random.uint32(), name: BACKUP_BUCKET, latencyMs });
    // Real recovery points outlive any request in flight. These are too short-lived, so their writes are never late.
    this.bucket.onCall = (_, key) => {
      const { faults } = this.bucket;
      if (faults.lateWrites > 0) faults.lateWrites = key.includes('/points/') ? Number.MIN_VALUE : LATE_WRITES;
    };
  }

  connect(core: BrokerCore, machine: SimulatedMachineTime): RemoteStorage {
    return new RemoteStorage(core, {
      store: this.bucket.connect(machine),
      prefix: 'prod/',
      rules: RULES,
      pointsKept: POINTS_KEPT,
      sweepMs: SWEEP_MS,
      tierRules: TIER_RULES,
    });
  }

  /** Opens the bucket for a restore. */
  open(machine: SimulatedMachineTime): ReturnType<OpenStore> {
    return Promise.resolve({ store: this.bucket.connect(machine), prefix: 'prod/' });
  }

  /** A copy of all objects, with keys that start at the cluster id. Undefined if there is no recovery point yet. */
  snapshot(): ReadonlyMap<string, Uint8Array> | undefined {
    const keys = this.bucket.keys();
    if (!keys.some((key) => /points\/0*[1-9]/.test(key))) return undefined;
    return new Map(keys.map((key) => [key.slice('prod/'.length), this.bucket.contentOf(key)!]));
  }

  startFaults(tempo: Tempo): void {
    this.#isHurt = true;
    this.#schedule(tempo);
  }

  stopFaults(): void {
    this.#isHurt = false;
    Object.assign(this.bucket.faults, HEALTHY_BUCKET);
  }

  #schedule(tempo: Tempo): void {
    const { faultEveryMs } = this.plan;
    if (faultEveryMs === undefined || !this.#isHurt) return;
    this.#time.after(this.#random.next() * 2 * faultEveryMs * tempo.scale, () => {
      if (!this.#isHurt) return;
      this.faults++;
      Object.assign(this.bucket.faults, HEALTHY_BUCKET, this.#random.pick(FAULTS));
      this.#time.after(
        this.#random.next() * faultEveryMs,
        () => void Object.assign(this.bucket.faults, HEALTHY_BUCKET),
      );
      this.#schedule(tempo);
    });
  }
}
