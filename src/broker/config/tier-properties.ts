import { int, long } from './config-definition.ts';

const MIB = 2 ** 20;

export const TIER_PROPERTIES = {
  'log.local.retention.ms': long({
    default: -2,
    min: -2,
    documentation:
      "Age at which uploaded records of a tiered topic are deleted from local disk; -1: never, -2: the topic's retention time.",
  }),
  'log.local.retention.bytes': long({
    default: -2,
    min: -2,
    documentation:
      "Local size of a tiered partition above which its oldest uploaded segments are deleted from disk; -1: no limit, -2: the topic's retention size.",
  }),
  'remote.log.manager.task.interval.ms': long({
    default: 30_000,
    min: 1,
    documentation: 'Interval between checks for records to upload to the bucket or delete from it.',
  }),
  'remote.log.manager.fetch.max.bytes.per.second': long({
    default: 2n ** 63n - 1n,
    min: 1024,
    documentation:
      'Maximum average rate at which a broker reads from the bucket for consumers and, separately, for restores.',
  }),
  'remote.fetch.max.wait.ms': int({
    default: 500,
    min: 1,
    documentation:
      'How long a Fetch request waits for records from the bucket. Records that arrive later are returned by the next fetch.',
  }),
  'remote.fetch.cache.bytes': long({
    default: 64 * MIB,
    min: 16 * MIB,
    documentation:
      'Cache for records read from the bucket, shared by all consumers. A sequential consumer needs 24 MiB for full speed. A restore uses a second cache of this size.',
  }),
};
