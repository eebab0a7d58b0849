/** Reads the subscriptions of `consumer` group members. Their metadata is otherwise opaque to the coordinator. */
import { readSubscribedTopics } from '../../kafka-protocol/coordinator-records.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';

export const CONSUMER_PROTOCOL_TYPE = 'consumer';

/** Undefined if the bytes are not a consumer subscription. */
export function subscribedTopics(metadata: Uint8Array): readonly string[] | undefined {
  try {
    return readSubscribedTopics(metadata);
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

/** Compares only the set of topics. Owned partitions, generation and user data change with every restart. */
export function isSameSubscription(a: Uint8Array, b: Uint8Array): boolean {
  const [topicsA, topicsB] = [subscribedTopics(a), subscribedTopics(b)];
  if (topicsA === undefined || topicsB === undefined) return Buffer.compare(a, b) === 0;
  const [setA, setB] = [new Set(topicsA), new Set(topicsB)];
  return setA.size === setB.size && topicsA.every((topic) => setB.has(topic));
}
