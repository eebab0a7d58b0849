/** Configs that a topic and a broker both have, under different names. */

import { BATCH_BYTES_MAX } from '../../std/size-limits.ts';
import { CONFIG_TYPE, type ConfigDefinition, int, long, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

/** `none` is the empty list: nothing is ever removed. */
export type CleanupPolicy = 'delete' | 'compact' | 'compact,delete' | 'none';

export const CLEANUP_POLICY: ConfigDefinition<CleanupPolicy> = text({
  default: 'delete',
  type: CONFIG_TYPE.list,
  allowed: 'delete, compact, both (comma-separated), or empty',
  documentation:
    '`delete` removes records past retention. `compact` keeps the latest record per key and requires keys. An empty value keeps all records.',
  parse: parseCleanupPolicy,
});

export const MESSAGE_BYTES_MAX: ConfigDefinition<number> = {
  ...int({
    default: 1_048_588,
    min: 0,
    documentation: `Maximum record batch size. Larger values are treated as ${BATCH_BYTES_MAX}.`,
  }),
  whyNoEffect: (bytes) => (bytes > BATCH_BYTES_MAX ? `Batches are limited to ${BATCH_BYTES_MAX} bytes` : undefined),
};

export const RETENTION_BYTES: ConfigDefinition<number> = long({
  default: -1,
  documentation: 'Size of a partition above which its oldest segments are deleted; negative: no limit.',
});

function parseCleanupPolicy(value: string): CleanupPolicy {
  if (value.trim() === '') return 'none';
  const words = new Set(value.split(',').map((word) => word.trim()));
  const stranger = [...words].find((word) => word !== 'delete' && word !== 'compact');
  if (stranger !== undefined) throw new RefusedConfigError(`Unknown policy "${stranger}"`);
  if (!words.has('compact')) return 'delete';
  return words.has('delete') ? 'compact,delete' : 'compact';
}
