/** Merges a backup's metadata into the cluster that it is restored to. */

import { assert } from '../../../std/assert.ts';
import { groupId as toGroupId } from '../../../std/brands.ts';
import { deletionMarkersOf, withDeletionMarkers } from '../changes/deletion-markers.ts';
import { type NewPlacements, newPlacements } from '../changes/new-placements.ts';
import type { PartitionBrokers } from '../changes/partition-brokers.ts';
import { hasAt } from '../migrations/earlier-levels.ts';
import { SCHEMA_IDS_SKIPPED, type SchemaState } from '../schemas/schema-state.ts';
import { sortedConfigs } from './config-entries.ts';
import type { TopicImage } from './metadata-image.ts';
import type { MetadataState, StateFields } from './metadata-state.ts';
import { restoredOwnership } from './ownership-state.ts';
import { PRODUCER_IDS_SKIPPED } from './producer-ids-skipped.ts';
import type { BackupOrigin, RestoredFrom } from './restored-from.ts';
import { restoredAgain } from './restored-topic.ts';
import { restoredSecurity } from './security-state.ts';

/** Three years. A wrong clock must not use up the schema ids. */
const AGE_SECONDS_MAX = 100_000_000;

interface Restoring {
  /** The target cluster's state. */
  readonly own: MetadataState;
  readonly captured: MetadataState;
  readonly restored: RestoredFrom;
  /** The backup's topics, placed on this cluster's brokers. */
  readonly topics: readonly TopicImage[];
  /** Existing internal topics of the same names, whose creation a client may have triggered. */
  readonly replaced: readonly TopicImage[];
  readonly placed: NewPlacements;
}

/** Exhaustive, so that a new state field does not compile without a restore rule. */
const RESTORED_FIELDS: { readonly [Field in keyof StateFields]: (restoring: Restoring) => StateFields[Field] } = {
  clusterId: ({ own }) => own.clusterId,
  appliedIndex: ({ own }) => own.appliedIndex,
  appliedTerm: ({ own }) => own.appliedTerm,
  registrations: ({ own }) => own.registrations,
  topics: ({ own, topics }) => own.topics.withChanges(topics.map((topic) => [topic.name, topic])),
  topicNames: ({ own, topics, replaced }) =>
    own.topicNames.withChanges(
      topics.map((topic) => [topic.topicId, topic.name]),
      replaced.map(({ topicId }) => topicId),
    ),
  deletedTopicIds: ({ own }) => own.deletedTopicIds,
  brokerConfigs: ({ own, captured }) => withOwnConfigs(captured, own),
  // A group's configs are validated together, so the target cluster's replace the backup's as a whole.
  groupConfigs: ({ own, captured }) =>
    hasAt(own.featureLevel, 'groupConfigs') ? captured.groupConfigs.withChanges(own.groupConfigs) : own.groupConfigs,
  featureLevel: ({ own }) => own.featureLevel,
  clusterTimeMs: ({ own }) => own.clusterTimeMs,
  deletionMarkers: ({ own, replaced }) =>
    withDeletionMarkers(
      own,
      replaced.flatMap(({ partitions }) =>
        partitions.flatMap((each) => deletionMarkersOf(own, each, [...each.replicas, ...each.removing])),
      ),
    ),
  retiredStores: ({ own }) => own.retiredStores,
  nextGroupId: ({ placed }) => placed.nextGroupId,
  nextReplicaId: ({ placed }) => placed.nextReplicaId,
  nextProducerId: ({ own, captured }) => Math.max(own.nextProducerId, captured.nextProducerId + PRODUCER_IDS_SKIPPED),
  restored: ({ restored }) => restored,
  restoredTopics: ({ own, captured, restored }) =>
    own.restoredTopics.withChanges(
      [...captured.restoredTopics]
        .filter(([topicId]) => captured.topicNames.has(topicId))
        .map(([topicId, topic]) => [topicId, restoredAgain(topic, restored)]),
    ),
  security: ({ own, captured }) => restoredSecurity(own.security, captured.security),
  ownership: ({ own, captured }) => restoredOwnership(own.ownership, captured.ownership),
  drained: ({ own }) => own.drained,
  schemas: restoredSchemas,
};

/** Sorted in placement order. */
export function topicsToRestore(captured: MetadataState): TopicImage[] {
  return [...captured.topics.values()].sort((some, other) => (some.name < other.name ? -1 : 1));
}

/** `brokers` lists all partitions, topic by topic. Returns undefined if a broker is no longer registered. */
export function restoredState(
  own: MetadataState,
  captured: MetadataState,
  origin: BackupOrigin,
  brokers: PartitionBrokers,
): MetadataState | undefined {
  const captures = topicsToRestore(captured);
  const partitions = captures.reduce((sum, topic) => sum + topic.partitions.length, 0);
  assert(partitions === brokers.length, `The restore assigns brokers to ${brokers.length} of ${partitions} partitions`);
  const placed = newPlacements(own, 0, brokers);
  if (placed === undefined) return undefined;
  let next = 0;
  const topics = captures.map(({ isRetentionPaused: _, ...topic }) => ({
    ...topic,
    ...(!hasAt(own.featureLevel, 'topicFlags') && { expiresFutureTimestamps: undefined }),
    partitions: topic.partitions.map(({ partition }) => ({ ...placed.placements[next++]!, partition })),
  }));
  const restored: RestoredFrom = {
    ...origin,
    pauseMs: Math.max(0, origin.timeMs - origin.pointMs) + (captured.restored?.pauseMs ?? 0),
    groups: [toGroupId(own.nextGroupId), toGroupId(placed.nextGroupId)],
    isComplete: false,
  };
  const replaced = topics.flatMap(({ name }) => own.topics.get(name) ?? []);
  const restoring: Restoring = { own, captured, restored, topics, replaced, placed };
  const fields = Object.entries(RESTORED_FIELDS).map(([field, become]) => [field, become(restoring)]);
  return own.with(Object.fromEntries(fields) as StateFields);
}

/**
 * The lost cluster gave out ids after its backup, and so may a cluster that was restored from the same point before.
 * Hence one more id is skipped for each second of the point's age.
 */
function restoredSchemas({ own, captured, restored }: Restoring): SchemaState {
  if (!hasAt(own.featureLevel, 'schemas')) return own.schemas;
  const ageSeconds = Math.min(Math.max(0, Math.floor((restored.timeMs - restored.pointMs) / 1000)), AGE_SECONDS_MAX);
  const kept = captured.schemas.sizeBytes > 0 && own.schemas.schemas.size === 0 ? captured.schemas : own.schemas;
  const settings = Array.from(
    own.schemas.settings,
    ([subject, settings]) => ({ op: 'settings', subject, settings }) as const,
  );
  const nextId = Math.max(own.schemas.nextId, captured.schemas.nextId + SCHEMA_IDS_SKIPPED + ageSeconds);
  return kept.withEdits([...settings, { op: 'nextId', nextId }], own.schemas.revision + 1);
}

/** The target cluster's configs override the backup's. Per-broker configs are restored only for existing brokers. */
function withOwnConfigs(captured: MetadataState, own: MetadataState): StateFields['brokerConfigs'] {
  const configs = new Map(own.brokerConfigs);
  const brokers = new Set(['', ...Array.from(own.brokers.keys(), String)]);
  for (const [name, entries] of captured.brokerConfigs) {
    if (brokers.has(name)) configs.set(name, sortedConfigs([...new Map([...entries, ...(configs.get(name) ?? [])])]));
  }
  return configs;
}
