/** Measures the parts of the metadata that clients can grow. Sizes are estimates, slightly above the encoded ones. */

import type { Acl } from '../../security/acl.ts';
import type { ClientQuota } from '../../security/client-quota.ts';
import type { ScramCredential } from '../../security/scram-credential.ts';
import type { TopicImage } from './metadata-image.ts';
import type { MetadataState } from './metadata-state.ts';
import { PersistentMap } from './persistent-map.ts';
import type { RestoredTopic } from './restored-topic.ts';

/** What each property limits. */
export const METADATA_LIMITS = {
  'max.topics': 'topics',
  'max.partitions': 'partitions',
  'max.metadata.bytes': 'bytes of metadata',
} as const;

export type MetadataLimit = keyof typeof METADATA_LIMITS;
export type MetadataAmounts = Readonly<Record<MetadataLimit, number>>;
type Configs = Iterable<readonly [name: string, value: string]>;

/** What an entry takes besides its texts. */
const ENTRY_BYTES = 24;
const REPLICA_BYTES = 48;
const SOURCE_BYTES = 64;
const LENGTH_BYTES = 2;
/** A quota's key and value. */
const LIMIT_BYTES = 48;

function entryBytes(texts: readonly (string | null)[]): number {
  return texts.reduce((sum, text) => sum + LENGTH_BYTES + Buffer.byteLength(text ?? ''), ENTRY_BYTES);
}

/** The size of a group, a broker, or a topic without its partitions. */
export function resourceBytes(name: string, configs: Configs): number {
  return entryBytes([name, ...[...configs].flat()]);
}

export function partitionBytes(replicas: readonly unknown[]): number {
  return ENTRY_BYTES + replicas.length * REPLICA_BYTES;
}

export function topicBytes({ name, configs, partitions }: TopicImage): number {
  return partitions.reduce((sum, { replicas }) => sum + partitionBytes(replicas), resourceBytes(name, configs));
}

export function aclBytes({ name, principal, host }: Acl): number {
  return entryBytes([name, principal, host]);
}

export function quotaBytes({ entity, limits }: ClientQuota): number {
  return limits.length === 0 ? 0 : entryBytes(entity.flat()) + limits.length * LIMIT_BYTES;
}

export function credentialBytes({ user, salt, storedKey, serverKey }: Omit<ScramCredential, 'id'>): number {
  return entryBytes([user, salt, storedKey, serverKey]);
}

const countTopics = PersistentMap.summing<string, TopicImage>(({ isInternal }) => (isInternal ? 0 : 1));
const countPartitions = PersistentMap.summing<string, TopicImage>((topic) =>
  topic.isInternal ? 0 : topic.partitions.length,
);
const sizeOfTopics = PersistentMap.summing<string, TopicImage>(topicBytes);
const sizeOfGroups = PersistentMap.summing<string, ReadonlyMap<string, string>>((configs, name) =>
  resourceBytes(name, configs),
);
const sizeOfSources = PersistentMap.summing<string, RestoredTopic>(
  ({ name, origin }) => SOURCE_BYTES + entryBytes([name, origin.address, origin.clusterId]),
);
const sizeOfAcls = PersistentMap.summing<string, Acl>(aclBytes);
const sizeOfQuotas = PersistentMap.summing<string, ClientQuota>(quotaBytes);
const sizeOfCredentials = PersistentMap.summing<string, ScramCredential>(credentialBytes);

export function metadataUsage({
  topics,
  restoredTopics,
  groupConfigs,
  brokerConfigs,
  security,
  schemas,
}: MetadataState): MetadataAmounts {
  return {
    'max.topics': countTopics(topics),
    'max.partitions': countPartitions(topics),
    'max.metadata.bytes':
      sizeOfTopics(topics) +
      sizeOfSources(restoredTopics) +
      sizeOfGroups(groupConfigs) +
      [...brokerConfigs].reduce((sum, [name, configs]) => sum + resourceBytes(name, configs), 0) +
      sizeOfAcls(security.acls) +
      sizeOfQuotas(security.quotas) +
      sizeOfCredentials(security.credentials) +
      schemas.sizeBytes,
  };
}
