import { type ConfigDefinition, int, oneOf } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const TYPES = ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
export type CompressionType = (typeof TYPES)[number];

const NO_LZ4_LEVELS = 'Brokers have one LZ4 compressor, a fast one like that of the default level in Kafka';
const GZIP_LEVEL = int({ default: -1, min: -1, max: 9, documentation: 'Level with which the broker compresses gzip.' });

export const COMPRESSION_TYPE: ConfigDefinition<CompressionType> = oneOf({
  words: TYPES,
  default: 'producer',
  documentation:
    'The codec in which new batches are stored. With producer, they are stored as they arrive. Every consumer must support the codec.',
});

export const COMPRESSION_LEVELS = {
  'compression.gzip.level': {
    ...GZIP_LEVEL,
    allowed: '-1, or an integer from 1 to 9',
    parse(value: string): number {
      if (GZIP_LEVEL.parse(value) === 0) throw new RefusedConfigError('Level 0 is not valid');
      return GZIP_LEVEL.parse(value);
    },
  },
  'compression.lz4.level': {
    ...int({ default: 9, min: 1, max: 17, documentation: `Stored, but has no effect. ${NO_LZ4_LEVELS}.` }),
    whyNoEffect: () => NO_LZ4_LEVELS,
  },
  'compression.zstd.level': int({
    default: 3,
    min: -131_072,
    max: 22,
    documentation: 'Level with which the broker compresses zstd.',
  }),
} satisfies Record<string, ConfigDefinition<number>>;
