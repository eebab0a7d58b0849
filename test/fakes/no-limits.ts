import type { MetadataAmounts } from '../../src/broker/cluster/metadata/metadata-usage.ts';

export const NO_LIMITS: MetadataAmounts = {
  'max.topics': Infinity,
  'max.partitions': Infinity,
  'max.metadata.bytes': Infinity,
};
