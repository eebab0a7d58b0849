/**
 * The metadata image plus the id counters. Immutable with structural sharing, so that readers and checkpoints can keep
 * a state while apply continues.
 */

import { assert } from '../../../std/assert.ts';
import type { BrokerId, ReplicaId } from '../../../std/brands.ts';
import { SchemaState } from '../schemas/schema-state.ts';
import type { BrokerRegistration, DeletionMarker, MetadataImage, TopicImage } from './metadata-image.ts';
import { NO_OWNERSHIP, type OwnershipState } from './ownership-state.ts';
import { PersistentMap } from './persistent-map.ts';
import type { RestoredFrom } from './restored-from.ts';
import type { RestoredTopic } from './restored-topic.ts';
import { NO_SECURITY, type SecurityState } from './security-state.ts';

/** Lower ids are reserved for the initial metadata voters: 1 … n, in broker id order. */
export const FIRST_REPLICA_ID = 1000;
/** Group 0 is the metadata group. */
export const FIRST_GROUP_ID = 1;
/** More deletions than can happen while one creation is being retried. */
export const DELETED_TOPICS_MAX = 1024;
/** Must stay 1, so that old logs replay unchanged. A new cluster is raised at its first registration. */
const INITIAL_FEATURE_LEVEL = 1;

export interface StateFields {
  readonly clusterId: string;
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  readonly registrations: ReadonlyMap<BrokerId, BrokerRegistration>;
  readonly topics: PersistentMap<string, TopicImage>;
  readonly topicNames: PersistentMap<string, string>;
  readonly deletedTopicIds: readonly string[];
  readonly brokerConfigs: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly groupConfigs: PersistentMap<string, ReadonlyMap<string, string>>;
  readonly featureLevel: number;
  readonly clusterTimeMs: number | undefined;
  readonly deletionMarkers: PersistentMap<ReplicaId, DeletionMarker>;
  readonly retiredStores: ReadonlySet<string>;
  readonly nextGroupId: number;
  readonly nextReplicaId: number;
  readonly nextProducerId: number;
  readonly restored: RestoredFrom | undefined;
  readonly restoredTopics: PersistentMap<string, RestoredTopic>;
  readonly security: SecurityState;
  readonly ownership: OwnershipState;
  readonly drained: ReadonlySet<BrokerId>;
  readonly schemas: SchemaState;
}

export class MetadataState implements MetadataImage {
  readonly clusterId: string;
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /**
   * Includes unregistered brokers, with an empty host and a random directory id. That is how the entries
   * and checkpoints express it.
   */
  readonly registrations: ReadonlyMap<BrokerId, BrokerRegistration>;
  readonly brokers: ReadonlyMap<BrokerId, BrokerRegistration>;
  readonly topics: PersistentMap<string, TopicImage>;
  /** Topic id → name. */
  readonly topicNames: PersistentMap<string, string>;
  /** Recently deleted topics, oldest first, so that a retried creation does not bring one back. */
  readonly deletedTopicIds: readonly string[];
  readonly brokerConfigs: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly groupConfigs: PersistentMap<string, ReadonlyMap<string, string>>;
  readonly featureLevel: number;
  readonly clusterTimeMs: number | undefined;
  readonly deletionMarkers: PersistentMap<ReplicaId, DeletionMarker>;
  readonly retiredStores: ReadonlySet<string>;
  /** The counters only increase. */
  readonly nextGroupId: number;
  readonly nextReplicaId: number;
  readonly nextProducerId: number;
  readonly restored: RestoredFrom | undefined;
  readonly restoredTopics: PersistentMap<string, RestoredTopic>;
  readonly security: SecurityState;
  readonly ownership: OwnershipState;
  readonly drained: ReadonlySet<BrokerId>;
  readonly schemas: SchemaState;

  /** Reuses `previous.brokers` if the registrations are unchanged. */
  constructor(fields: StateFields, previous?: MetadataState) {
    this.clusterId = fields.clusterId;
    this.appliedIndex = fields.appliedIndex;
    this.appliedTerm = fields.appliedTerm;
    this.registrations = fields.registrations;
    this.brokers =
      previous?.registrations === fields.registrations ? previous.brokers : withoutUnregistered(fields.registrations);
    this.topics = fields.topics;
    this.topicNames = fields.topicNames;
    this.deletedTopicIds = fields.deletedTopicIds;
    this.brokerConfigs = fields.brokerConfigs;
    this.groupConfigs = fields.groupConfigs;
    this.featureLevel = fields.featureLevel;
    this.clusterTimeMs = fields.clusterTimeMs;
    this.deletionMarkers = fields.deletionMarkers;
    this.retiredStores = fields.retiredStores;
    this.nextGroupId = fields.nextGroupId;
    this.nextReplicaId = fields.nextReplicaId;
    this.nextProducerId = fields.nextProducerId;
    this.restored = fields.restored;
    this.restoredTopics = fields.restoredTopics;
    this.security = fields.security;
    this.ownership = fields.ownership;
    this.drained = fields.drained;
    this.schemas = fields.schemas;
  }

  /** The state before the first entry. */
  static initial(clusterId: string): MetadataState {
    return new MetadataState({
      clusterId,
      appliedIndex: 0,
      appliedTerm: 0,
      registrations: new Map(),
      topics: PersistentMap.empty(),
      topicNames: PersistentMap.empty(),
      deletedTopicIds: [],
      brokerConfigs: new Map(),
      groupConfigs: PersistentMap.empty(),
      featureLevel: INITIAL_FEATURE_LEVEL,
      clusterTimeMs: undefined,
      deletionMarkers: PersistentMap.empty(),
      retiredStores: new Set(),
      nextGroupId: FIRST_GROUP_ID,
      nextReplicaId: FIRST_REPLICA_ID,
      nextProducerId: 0,
      restored: undefined,
      restoredTopics: PersistentMap.empty(),
      security: NO_SECURITY,
      ownership: NO_OWNERSHIP,
      drained: new Set(),
      schemas: SchemaState.EMPTY,
    });
  }

  topicById(topicId: string): TopicImage | undefined {
    const name = this.topicNames.get(topicId);
    return name === undefined ? undefined : this.topics.get(name);
  }

  with(changes: Partial<StateFields>): MetadataState {
    return new MetadataState({ ...this, ...changes }, this);
  }

  /** Updates an existing topic. */
  withTopic(topic: TopicImage): MetadataState {
    return this.with({ topics: this.topics.withChanges([[topic.name, topic]]) });
  }
}

function withoutUnregistered(
  registrations: ReadonlyMap<BrokerId, BrokerRegistration>,
): ReadonlyMap<BrokerId, BrokerRegistration> {
  return new Map([...registrations].filter(([, { host }]) => host !== ''));
}

/** Checks the first byte of commands and states. */
export function assertKnownLevel(level: number, knownLevel: number): void {
  assert(
    level >= 1 && level <= knownLevel,
    `The metadata of this cluster is at feature level ${level}, but this version supports levels up to ${knownLevel}: start a newer version`,
  );
}
