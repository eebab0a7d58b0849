/**
 * Format of the metadata state in checkpoints and snapshot transfers: feature level (1 byte), fields, CRC-32C (4
 * bytes). Collections are sorted, so that equal states have equal bytes and digests.
 */

import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { assert } from '../../../std/assert.ts';
import { type BrokerId, groupId, type ReplicaId, replicaId } from '../../../std/brands.ts';
import { crc32c } from '../../../std/crc32c.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../../std/feature-level.ts';
import { readBrokerIds, writeBrokerIds } from '../changes/partition-brokers.ts';
import { hasAt } from '../migrations/earlier-levels.ts';
import { SchemaState } from '../schemas/schema-state.ts';
import { readBrokerHost, readEndpoints, writeBrokerHost, writeEndpoints } from './broker-endpoints.ts';
import { readConfigs, writeConfigs } from './config-entries.ts';
import { readList, writeList } from './list-codec.ts';
import type { BrokerRegistration, DeletionMarker, PartitionPlacement, TopicImage } from './metadata-image.ts';
import { assertKnownLevel, MetadataState } from './metadata-state.ts';
import { NO_OWNERSHIP, readOwnership, writeOwnership } from './ownership-state.ts';
import { PersistentMap } from './persistent-map.ts';
import { readDeletionMarker, readReplica, writeDeletionMarker, writeReplica } from './replica-codec.ts';
import { readRestoredFrom, writeRestoredFrom } from './restored-from.ts';
import { type RestoredTopic, readRestoredTopic, writeRestoredTopic } from './restored-topic.ts';
import { NO_SECURITY, readSecurity, writeSecurity } from './security-state.ts';

const CHECKSUM_BYTES = 4;
const TOPIC_FLAG = { expiresFutureTimestamps: 1, isRetentionPaused: 2 } as const;

export function encodeMetadataState(state: MetadataState): Uint8Array {
  const writer = new ByteWriter(64 * 1024);
  writer.int8(state.featureLevel);
  writer.compactString(state.clusterId);
  writer.int64(state.appliedIndex);
  writer.int64(state.appliedTerm);
  writer.int64(state.nextGroupId);
  writer.int64(state.nextReplicaId);
  writer.int64(state.nextProducerId);
  writer.uvarint(state.featureLevel);
  writer.bool(state.clusterTimeMs !== undefined);
  if (state.clusterTimeMs !== undefined) writer.int64(state.clusterTimeMs);
  writeList(writer, byNumber(state.registrations), ([, broker]) => {
    writeEndpoints(writer, broker);
    writer.int64(broker.metadataReplicaId);
    if (!hasAt(state.featureLevel, 'hosts')) return;
    writer.bool(broker.brokerHost !== undefined);
    if (broker.brokerHost !== undefined) writeBrokerHost(writer, broker.brokerHost);
  });
  writeList(writer, [...state.retiredStores].sort(), (storeId) => writer.compactString(storeId));
  writeList(writer, state.deletedTopicIds, (topicId) => writer.uuid(topicId));
  writeNamedConfigs(writer, state.brokerConfigs);
  writeList(writer, byNumber(state.deletionMarkers), ([, marker]) => writeDeletionMarker(writer, marker));
  writeList(writer, byText(state.topics), ([, topic]) => {
    writer.compactString(topic.name);
    writer.uuid(topic.topicId);
    writer.bool(topic.isInternal);
    writeConfigs(writer, [...topic.configs]);
    if (hasAt(state.featureLevel, 'topicFlags')) writer.int8(flagsOf(topic));
    writeList(writer, topic.partitions, (partition) => {
      writer.int64(partition.groupId);
      writer.uvarint(partition.version);
      writeList(writer, partition.replicas, (replica) => writeReplica(writer, replica));
      writeList(writer, partition.removing, (replica) => writeReplica(writer, replica));
      if (hasAt(state.featureLevel, 'reassignment')) writeBrokerIds(writer, partition.movedFrom ?? []);
    });
  });
  if (hasAt(state.featureLevel, 'restore')) {
    writer.bool(state.restored !== undefined);
    if (state.restored !== undefined) writeRestoredFrom(writer, state.restored);
  }
  if (hasAt(state.featureLevel, 'topicRestore')) {
    writeList(writer, byText(state.restoredTopics), ([topicId, topic]) => {
      writer.uuid(topicId);
      writeRestoredTopic(writer, topic);
    });
  }
  if (hasAt(state.featureLevel, 'security')) writeSecurity(writer, state.security);
  if (hasAt(state.featureLevel, 'takeOver')) writeOwnership(writer, state.ownership);
  if (hasAt(state.featureLevel, 'reassignment'))
    writeBrokerIds(
      writer,
      [...state.drained].sort((a, b) => a - b),
    );
  if (hasAt(state.featureLevel, 'groupConfigs')) writeNamedConfigs(writer, state.groupConfigs);
  if (hasAt(state.featureLevel, 'schemas')) {
    writer.int32(state.schemas.encode().length);
    writer.raw(state.schemas.encode());
  }
  writer.uint32(0);
  const bytes = Buffer.concat(writer.finish());
  bytes.writeUInt32LE(crc32c(bytes.subarray(0, -CHECKSUM_BYTES)), bytes.length - CHECKSUM_BYTES);
  return bytes;
}

/** Verifies the checksum, for any feature level. */
export function isMetadataStateIntact(bytes: Uint8Array): boolean {
  if (bytes.length <= CHECKSUM_BYTES) return false;
  const bodyBytes = bytes.length - CHECKSUM_BYTES;
  const checksum = new DataView(bytes.buffer, bytes.byteOffset).getUint32(bodyBytes, true);
  return crc32c(bytes.subarray(0, bodyBytes)) === checksum;
}

/** Throws if the bytes are corrupt or in an unsupported format. */
export function decodeMetadataState(bytes: Uint8Array, knownLevel = HIGHEST_FEATURE_LEVEL): MetadataState {
  assert(isMetadataStateIntact(bytes), 'Metadata state is corrupt: checksum mismatch');
  const body = bytes.subarray(0, bytes.length - CHECKSUM_BYTES);
  const reader = new ByteReader(body);
  assertKnownLevel(reader.int8(), knownLevel);
  const clusterId = reader.compactString();
  const appliedIndex = reader.int64();
  const appliedTerm = reader.int64();
  const nextGroupId = reader.int64();
  const nextReplicaId = reader.int64();
  const nextProducerId = reader.int64();
  const featureLevel = reader.uvarint();
  const clusterTimeMs = reader.bool() ? reader.int64() : undefined;
  const registrations = readList(reader, (): [BrokerId, BrokerRegistration] => {
    const broker = { ...readEndpoints(reader), metadataReplicaId: replicaId(reader.int64()) };
    const hasHost = hasAt(featureLevel, 'hosts') && reader.bool();
    return [broker.brokerId, hasHost ? { ...broker, brokerHost: readBrokerHost(reader) } : broker];
  });
  const retiredStores = readList(reader, () => reader.compactString());
  const deletedTopicIds = readList(reader, () => reader.uuid());
  const brokerConfigs = readNamedConfigs(reader);
  const deletionMarkers = readList(reader, (): [ReplicaId, DeletionMarker] => {
    const marker = readDeletionMarker(reader);
    return [marker.replicaId, marker];
  });
  const topics = readList(reader, (): TopicImage => {
    const name = reader.compactString();
    const topicId = reader.uuid();
    const isInternal = reader.bool();
    const configs = new Map(readConfigs(reader));
    const flags = hasAt(featureLevel, 'topicFlags') ? reader.int8() : 0;
    let next = 0;
    const partitions = readList(
      reader,
      (): PartitionPlacement => ({
        partition: next++,
        groupId: groupId(reader.int64()),
        version: reader.uvarint(),
        replicas: readList(reader, () => readReplica(reader)),
        removing: readList(reader, () => readReplica(reader)),
        movedFrom: hasAt(featureLevel, 'reassignment') ? readMovedFrom(reader) : undefined,
      }),
    );
    return {
      name,
      topicId,
      isInternal,
      configs,
      partitions,
      ...((flags & TOPIC_FLAG.expiresFutureTimestamps) !== 0 && { expiresFutureTimestamps: true }),
      ...((flags & TOPIC_FLAG.isRetentionPaused) !== 0 && { isRetentionPaused: true }),
    };
  });
  const restored = hasAt(featureLevel, 'restore') && reader.bool() ? readRestoredFrom(reader) : undefined;
  const restoredTopics = hasAt(featureLevel, 'topicRestore')
    ? readList(reader, (): [string, RestoredTopic] => [reader.uuid(), readRestoredTopic(reader)])
    : [];
  const security = hasAt(featureLevel, 'security') ? readSecurity(reader) : NO_SECURITY;
  const ownership = hasAt(featureLevel, 'takeOver') ? readOwnership(reader) : NO_OWNERSHIP;
  const drained = hasAt(featureLevel, 'reassignment') ? readBrokerIds(reader) : [];
  const groupConfigs = hasAt(featureLevel, 'groupConfigs') ? readNamedConfigs(reader) : [];
  const schemas = hasAt(featureLevel, 'schemas') ? SchemaState.decode(reader.view(reader.int32())) : SchemaState.EMPTY;
  assert(reader.remaining === 0, `Metadata state has ${reader.remaining} trailing bytes`);
  return new MetadataState({
    clusterId,
    appliedIndex,
    appliedTerm,
    nextGroupId,
    nextReplicaId,
    nextProducerId,
    featureLevel,
    clusterTimeMs,
    registrations: new Map(registrations),
    retiredStores: new Set(retiredStores),
    deletedTopicIds,
    brokerConfigs: new Map(brokerConfigs),
    groupConfigs: PersistentMap.from(groupConfigs),
    deletionMarkers: PersistentMap.from(deletionMarkers),
    topics: PersistentMap.from(topics.map((topic) => [topic.name, topic])),
    topicNames: PersistentMap.from(topics.map((topic) => [topic.topicId, topic.name])),
    restored,
    restoredTopics: PersistentMap.from(restoredTopics),
    security,
    ownership,
    drained: new Set(drained),
    schemas,
  });
}

function flagsOf({ expiresFutureTimestamps, isRetentionPaused }: TopicImage): number {
  return (
    (expiresFutureTimestamps ? TOPIC_FLAG.expiresFutureTimestamps : 0) |
    (isRetentionPaused ? TOPIC_FLAG.isRetentionPaused : 0)
  );
}

function writeNamedConfigs(writer: ByteWriter, named: ReadonlyMap<string, ReadonlyMap<string, string>>): void {
  writeList(writer, byText(named), ([name, configs]) => {
    writer.compactString(name);
    writeConfigs(writer, [...configs]);
  });
}

function readNamedConfigs(reader: ByteReader): [string, ReadonlyMap<string, string>][] {
  return readList(reader, () => [reader.compactString(), new Map(readConfigs(reader))]);
}

function readMovedFrom(reader: ByteReader): readonly BrokerId[] | undefined {
  const brokerIds = readBrokerIds(reader);
  return brokerIds.length === 0 ? undefined : brokerIds;
}

function byNumber<K extends number, V>(map: ReadonlyMap<K, V>): [K, V][] {
  return [...map].sort(([a], [b]) => a - b);
}

function byText<V>(map: ReadonlyMap<string, V>): [string, V][] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
}
