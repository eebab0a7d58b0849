/** The producers, the consumer group and the retention of the source. */
import type { NewRecord } from '../../../../src/kafka-protocol/records.ts';
import type { SeededRandom } from '../../../../src/std/seeded-random.ts';
import type { SimulatedTime } from '../../simulated-clock.ts';
import { encodeRecordValue } from '../record-value.ts';
import type { MirrorOracle } from './mirror-oracle.ts';
import type { Surroundings } from './mirror-plan.ts';
import type { SourceCluster } from './source-cluster.ts';
import { SourcePartition } from './source-partition.ts';

const PARTITIONS_MAX = 3;
const KEYS = 12;

export interface SourceLoadOptions {
  readonly plan: Surroundings;
  readonly startMax: number;
  readonly random: SeededRandom;
  readonly time: SimulatedTime;
  readonly source: SourceCluster;
  readonly oracle: MirrorOracle;
}

export class SourceLoad {
  readonly #options: SourceLoadOptions;
  #count = 0;

  constructor(options: SourceLoadOptions) {
    this.#options = options;
    for (let left = options.random.between(1, 2); left > 0; left--) this.#addPartition();
    options.source.offsets.set(0, 0);
  }

  produce(): void {
    const { random, source, oracle } = this.#options;
    if (source.partitions.length < PARTITIONS_MAX && random.chance(0.01)) this.#addPartition();
    const partition = random.below(source.partitions.length);
    const log = source.partitions[partition]!;
    log.grow();
    // A retention that overtakes the mirror would stop it.
    const copied = oracle.copyOf(partition)?.end ?? 0;
    if (copied > log.start && random.chance(0.05)) log.start += random.below(Math.ceil((copied - log.start) / 2) + 1);
  }

  commit(): void {
    const { random, source, oracle, plan } = this.#options;
    const partition = random.below(source.partitions.length);
    const { stable } = source.partitions[partition]!;
    // The oracle of the backup expects no offset beyond the end of a log.
    const end = plan.backup === undefined ? stable : (oracle.copyOf(partition)?.end ?? 0);
    source.offsets.set(partition, Math.max(source.offsets.get(partition) ?? 0, end - random.below(5)));
  }

  #addPartition(): void {
    const { random, source, startMax } = this.#options;
    const start = random.chance(0.3) ? 0 : Math.ceil(startMax * (1 - random.next() / 2));
    source.partitions.push(new SourcePartition(random.fork(), start, this.#newRecord));
  }

  readonly #newRecord = (): NewRecord => {
    const { random, time, plan } = this.#options;
    const value = encodeRecordValue(++this.#count, random.between(20, 100), { random, mode: plan.lake?.mode ?? 'raw' });
    return {
      timestamp: Math.floor(time.wallMs()),
      key: Buffer.from(`key ${random.below(KEYS)}`),
      value: random.chance(0.15) ? null : value,
      headers: random.chance(0.2) ? [{ key: 'count', value: Buffer.from(`${this.#count}`) }] : [],
    };
  };
}
