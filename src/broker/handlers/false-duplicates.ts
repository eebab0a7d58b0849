import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { ConnectionFacts } from '../network/dispatch.ts';
import type { ProduceResult } from '../partition/partition-log.ts';

const STREAMS_MAX = 10_000;

/** The base offset that each connection last acknowledged, by stream. */
const acknowledged = new WeakMap<ConnectionFacts, Map<string, number>>();

/**
 * Whether a batch of sarama may have new records, although its sequence made it a duplicate. Sarama never retries a
 * batch on the connection that has acknowledged it. `stream` names the producer and the partition.
 */
export function mayBeFalseDuplicate(connection: ConnectionFacts, stream: string, result: ProduceResult): boolean {
  if (result.errorCode !== ErrorCode.NONE) return result.errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER;
  const offsets = acknowledged.get(connection) ?? new Map<string, number>();
  if (result.baseOffset <= (offsets.get(stream) ?? -1)) return true;
  if (offsets.size >= STREAMS_MAX) offsets.clear();
  acknowledged.set(connection, offsets.set(stream, result.baseOffset));
  return false;
}
