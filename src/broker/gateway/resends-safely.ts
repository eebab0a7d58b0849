import type { ProduceRequest } from '../../kafka-protocol/messages/produce.ts';
import { NO_PRODUCER_ID, RECORD_BATCH_HEADER_BYTES } from '../../kafka-protocol/record-batch.ts';
import { storedProducerId } from '../partition/log/stored-batch.ts';

/**
 * Whether the client would send such a request again, at no risk, if its connection were closed. With acks=0 it would
 * not. An idempotent kafkajs producer gives a failed request's sequence numbers to other sends (sequence-tracker.ts).
 */
export function resendsSafely({ acks, topicData }: ProduceRequest, isFromKafkajs: boolean): boolean {
  if (acks === 0) return false;
  if (!isFromKafkajs) return true;
  const batch = topicData[0]?.partitionData[0]?.records ?? undefined;
  if (batch === undefined || batch.length < RECORD_BATCH_HEADER_BYTES) return false;
  return storedProducerId(batch, 0) === NO_PRODUCER_ID;
}
