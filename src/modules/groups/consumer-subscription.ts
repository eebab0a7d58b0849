/** The subscriptions and assignments of classic `consumer` members. Other protocol types are opaque. */
import { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
  encodeVersioned,
  readSubscribedTopics,
  versionOf,
} from '../../kafka-protocol/coordinator-records.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';

export const CONSUMER_PROTOCOL_TYPE = 'consumer';
const VERSION_MAX = consumerProtocolSubscription.versions.max;

export type ClassicPartitions = readonly { readonly topic: string; readonly partitions: readonly number[] }[];

export interface ClassicSubscription {
  readonly topics: readonly string[];
  readonly ownedPartitions: ClassicPartitions;
  readonly rackId: string | null;
}

/** Undefined if the bytes are not a consumer subscription. */
export function subscribedTopics(metadata: Uint8Array): readonly string[] | undefined {
  return unlessMalformed(() => readSubscribedTopics(metadata));
}

/** Some clients send only the topics, whatever version they declare. */
export function readSubscription(metadata: Uint8Array): ClassicSubscription | undefined {
  const topics = subscribedTopics(metadata);
  if (topics === undefined) return undefined;
  const version = Math.min(versionOf(metadata), VERSION_MAX);
  const whole = unlessMalformed(() => consumerProtocolSubscription.read(new ByteReader(metadata, 2), version));
  return whole ?? { topics, ownedPartitions: [], rackId: null };
}

/** Undefined if the bytes are not a consumer assignment. A member without partitions may have no bytes at all. */
export function readAssignment(bytes: Uint8Array): { partitions: ClassicPartitions; hasUserData: boolean } | undefined {
  if (bytes.length === 0) return { partitions: [], hasUserData: false };
  const assignment = unlessMalformed(() => consumerProtocolAssignment.decode(bytes, 0, 2));
  return assignment && { partitions: assignment.assignedPartitions, hasUserData: Boolean(assignment.userData?.length) };
}

export function encodeSubscription(topics: readonly string[]): Uint8Array {
  return encodeVersioned(consumerProtocolSubscription, { topics, userData: new Uint8Array(0) }, 0);
}

/** In the version of the member's own `subscription`. */
export function encodeAssignment(
  assigned: readonly { topicName: string; partitions: readonly number[] }[],
  subscription?: Uint8Array,
): Uint8Array {
  const assignedPartitions = assigned.map(({ topicName, partitions }) => ({ topic: topicName, partitions }));
  const declared = subscription && unlessMalformed(() => versionOf(subscription));
  const version = Math.min(Math.max(0, declared ?? 0), VERSION_MAX);
  return encodeVersioned(consumerProtocolAssignment, { assignedPartitions, userData: new Uint8Array(0) }, version);
}

/** Compares only the set of topics. Owned partitions, generation and user data change with every restart. */
export function isSameSubscription(a: Uint8Array, b: Uint8Array): boolean {
  const topicsA = subscribedTopics(a);
  const topicsB = subscribedTopics(b);
  if (topicsA === undefined || topicsB === undefined) return Buffer.compare(a, b) === 0;
  const setA = new Set(topicsA);
  const setB = new Set(topicsB);
  return setA.size === setB.size && topicsA.every((topic) => setB.has(topic));
}

function unlessMalformed<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}
