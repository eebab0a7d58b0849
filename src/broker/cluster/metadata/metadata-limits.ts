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
