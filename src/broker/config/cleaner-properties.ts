import { LEVEL } from '../../std/feature-level.ts';
import { type ConfigDefinition, long, ratio } from './config-definition.ts';

const MIB = 2 ** 20;
const UNLIMITED = 2 ** 53;
const FOR_TOPICS = 'For topics with cleanup.policy=compact:';

export const CLEANER_PROPERTIES = {
  'log.cleaner.min.cleanable.ratio': ratio({
    default: 0.5,
    documentation: `${FOR_TOPICS} fraction of a partition that must be new since the last compaction to trigger the next.`,
  }),
  'log.cleaner.delete.retention.ms': long({
    default: 86_400_000,
    min: 0,
    documentation: `${FOR_TOPICS} how long tombstones stay readable.`,
  }),
  'log.cleaner.min.compaction.lag.ms': long({
    default: 0,
    min: 0,
    documentation: `${FOR_TOPICS} minimum age before compaction may remove a record.`,
  }),
  'log.cleaner.max.compaction.lag.ms': long({
    default: 2n ** 63n - 1n,
    min: 1,
    documentation: `${FOR_TOPICS} age at which records are compacted regardless of the dirty ratio.`,
  }),
  'log.cleaner.backoff.ms': long({
    default: 15_000,
    min: 1,
    documentation: 'Interval between checks for partitions to compact.',
  }),
  'log.cleaner.dedupe.buffer.size': long({
    default: 128 * MIB,
    min: 1024,
    documentation:
      "Memory for a partition's keys during compaction, at 24 bytes per key. If they do not fit, compaction takes several passes.",
  }),
  'log.cleaner.io.max.bytes.per.second': orUnlimited(
    long({
      default: 32 * MIB,
      min: 1024,
      documentation:
        'Maximum I/O rate of compaction. Unlike in Kafka it is limited by default, because other disk I/O delays the flushes that producers wait for.',
    }),
  ),
};

/** Kafka writes "no limit" as the largest double. */
function orUnlimited(rate: ConfigDefinition<number>): ConfigDefinition<number> {
  return {
    ...rate,
    parse: (text) => (Number(text) === Number.MAX_VALUE ? UNLIMITED : rate.parse(text)),
    levelOf: (value) => (value === UNLIMITED ? LEVEL.kafka44Configs : undefined),
  };
}
