/** Compaction of topics with `cleanup.policy=compact`, by Kafka's names. */
import { long, ratio } from './config-definition.ts';

const MIB = 2 ** 20;
const FOR_TOPICS = 'For topics with cleanup.policy=compact:';

export const CLEANER_PROPERTIES = {
  'log.cleaner.min.cleanable.ratio': ratio({
    default: 0.5,
    documentation: `${FOR_TOPICS} share of a partition that has to be new since it was compacted last.`,
  }),
  'log.cleaner.delete.retention.ms': long({
    default: 86_400_000,
    min: 0,
    documentation: `${FOR_TOPICS} how long a record that deletes its key can still be read.`,
  }),
  'log.cleaner.min.compaction.lag.ms': long({
    default: 0,
    min: 0,
    documentation: `${FOR_TOPICS} age below which no record goes.`,
  }),
  'log.cleaner.max.compaction.lag.ms': long({
    default: 2n ** 63n - 1n,
    min: 1,
    documentation: `${FOR_TOPICS} age at which records are compacted, however few are new.`,
  }),
  'log.cleaner.backoff.ms': long({
    default: 15_000,
    min: 1,
    documentation: 'Time between two looks for partitions to compact.',
  }),
  'log.cleaner.dedupe.buffer.size': long({
    default: 128 * MIB,
    min: 1024,
    documentation:
      'Memory for the keys of a partition while it is compacted, 24 bytes each. With more keys it takes several rounds.',
  }),
  'log.cleaner.io.max.bytes.per.second': long({
    default: 32 * MIB,
    min: 1024,
    documentation:
      'Speed at which files are compacted. Kafka has no limit here; flushes of acknowledged records wait behind whatever else a disk does.',
  }),
};

const RATE = 'log.cleaner.io.max.bytes.per.second';

/** What was set for all brokers while they run goes before the file of this one. */
export function cleanerRate(
  ofAll: ReadonlyMap<string, string> | undefined,
  config: { readonly [RATE]: number },
): number {
  const rate = ofAll?.get(RATE);
  return rate === undefined ? config[RATE] : CLEANER_PROPERTIES[RATE].parse(rate);
}
