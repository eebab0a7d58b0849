import { advise } from '../../../admin-api/finding.ts';
import type { Limit } from '../../limits/limit.ts';
import { METADATA_LIMITS, type MetadataLimit } from './metadata-usage.ts';

function metadataLimit(name: string, property: MetadataLimit): Limit {
  return {
    name,
    code: 'metadata-limit',
    unit: METADATA_LIMITS[property],
    per: 'cluster',
    setBy: property,
    cause: 'The cluster has outgrown the limit, or a client keeps adding to it',
    consequence: 'Requests that would exceed the limit are rejected, including the auto-creation of topics',
    remedy: `Look for such a client in the audit log, or raise ${property} on every broker`,
  };
}

export const TOPICS = metadataLimit('topics', 'max.topics');
export const PARTITIONS = metadataLimit('partitions', 'max.partitions');
export const METADATA_BYTES = metadataLimit('metadata-bytes', 'max.metadata.bytes');

export const LIMIT_BY_PROPERTY: Readonly<Record<MetadataLimit, Limit>> = {
  'max.topics': TOPICS,
  'max.partitions': PARTITIONS,
  'max.metadata.bytes': METADATA_BYTES,
};

function fixedLimit(name: string, unit: string, max: number): Limit & { readonly setBy: number } {
  return {
    name,
    code: 'metadata-limit',
    unit,
    per: 'cluster',
    setBy: max,
    cause: 'A program keeps adding them, and they never expire',
    consequence: 'Requests that add more get POLICY_VIOLATION',
    remedy: 'Look for that program in the audit log, and remove what is no longer used',
  };
}

/** Limited because an inexact filter scans all ACLs in one event loop turn. */
export const ACLS = fixedLimit('acls', 'ACLs', 100_000);
export const QUOTAS = fixedLimit('quotas', 'quotas', 100_000);
export const CREDENTIALS = fixedLimit('credentials', 'SCRAM credentials', 100_000);
export const CONFIGURED_GROUPS = fixedLimit('configured-groups', 'groups with configs', 10_000);

export const SCHEMA_BYTES = {
  name: 'schema-bytes',
  code: 'registry-nearly-full',
  unit: 'bytes of compressed schemas',
  per: 'cluster',
  setBy: 32 * 2 ** 20,
  cause: 'Producers keep registering schemas, and soft-deleted ones keep their space',
  consequence: 'Producers that register a new schema fail',
  ...advise('Delete the subjects that no record uses any more', 'flotilla schemas delete SUBJECT --permanent'),
} satisfies Limit;
