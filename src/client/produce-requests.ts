/** The requests of an idempotent producer. */
import type { DecodedResponseOf } from '../kafka-protocol/api.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { initProducerIdApi } from '../kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../kafka-protocol/messages/produce.ts';
import type { ClientRequest } from './kafka-client.ts';

export interface Identity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface PartitionBatch {
  readonly partition: number;
  readonly bytes: Uint8Array;
  /** See kafka-protocol/id-claims.ts. */
  readonly jobIds?: Uint8Array | undefined;
}

export type ProduceResponse = DecodedResponseOf<typeof produceApi>;

export const IDENTITY_REQUEST: ClientRequest<typeof initProducerIdApi> = {
  api: initProducerIdApi,
  body: { transactionalId: null, transactionTimeoutMs: 0 },
  codeOf: (response) => response.errorCode,
};

/**
 * With a `topicId`, the batches cannot end up in a later topic of the same name. With a `partitionCount`, job ids cannot
 * end up where they no longer belong.
 */
export function produceRequest(
  {
    partitionCount = -1,
    ...topic
  }: { readonly name: string; readonly topicId?: string; readonly partitionCount?: number },
  batches: readonly PartitionBatch[],
  timeoutMs: number,
): ClientRequest<typeof produceApi> {
  const partitionData = batches.map(({ partition, bytes, jobIds }) => ({
    index: partition,
    records: bytes,
    ...(jobIds && { jobIds, partitionCount }),
  }));
  const body = { acks: -1, timeoutMs: Math.ceil(timeoutMs), topicData: [{ ...topic, partitionData }] };
  return { api: produceApi, body, maxVersion: topic.topicId === undefined ? 12 : 13 };
}

export function sequenceAfter(baseSequence: number, records: number): number {
  return (baseSequence + records) % 2 ** 31;
}

export const TOO_LARGE: readonly number[] = [ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE];
