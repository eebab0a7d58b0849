/** The wire format of batches forwarded by a gateway, and their handling on the leader. */

import { defineApi } from '../../kafka-protocol/api.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import type { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import { Message } from '../../kafka-protocol/codec.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { array, bool, int16, int32, int64, records, string } from '../../kafka-protocol/schema.ts';
import type { GroupId } from '../../std/brands.ts';
import type { Clock } from '../../std/environment.ts';
import type { HandlerServices } from '../handlers/handler-services.ts';
import { failedProduce } from '../handlers/produce.ts';
import type { MemoryBudget } from '../network/memory-budget.ts';
import { BATCH_HEADER_BYTES, storedProducerId } from '../partition/log/stored-batch.ts';
import type { ProduceOptions, ProduceResult } from '../partition/partition-log.ts';
import { type BatchContent, NO_DIGEST } from '../partition/producers/batch-content.ts';
import { ANONYMOUS } from '../security/principal.ts';
import { shortened } from '../security/shortened.ts';
import type { CallService, WriteBody } from './peer-calls.ts';

const { request, response } = defineApi({
  key: ApiKey.Produce,
  name: 'ForwardedProduce',
  versions: '0',
  request: {
    acks: int16('0+'),
    timeoutMs: int32('0+'),
    apiVersion: int16('0+'),
    transactionalId: string('0+', { nullable: '0+' }),
    batches: array('0+', {
      groupId: int64('0+'),
      term: int64('0+'),
      digest: int64('0+'),
      mayRewind: bool('0+'),
      records: records('0+'),
    }),
  },
  response: {
    results: array('0+', {
      errorCode: int16('0+'),
      baseOffset: int64('0+'),
      logAppendTimeMs: int64('0+'),
      logStartOffset: int64('0+'),
    }),
  },
});

const VERSIONS = { min: 0, max: 0 };
const sender = new Message('ForwardedSender', VERSIONS, VERSIONS, {
  clientId: string('0+'),
  clientHost: string('0+'),
  principal: string('0+'),
});

export interface ForwardedBatch {
  readonly groupId: GroupId;
  /** The leader's term as the gateway saw it. In a later term, the batch may have been retried elsewhere. */
  readonly term: number;
  readonly content: BatchContent | undefined;
  readonly records: Uint8Array;
}

type Leader = Pick<HandlerServices, 'cluster' | 'recordRefusal'>;

export function writeBatches(options: ProduceOptions, batches: readonly ForwardedBatch[], nowMs: number): WriteBody {
  const { acks, timeoutMs, apiVersion, transactionalId = null, waitingSinceMs = nowMs, client } = options;
  const rows = batches.map(({ groupId, term, content, records }) => ({
    groupId,
    term,
    digest: content?.digest ?? NO_DIGEST,
    mayRewind: content?.mayRewind ?? false,
    records,
  }));
  return (writer) => {
    request.write(writer, { acks, timeoutMs, apiVersion, transactionalId, batches: rows }, 0);
    // The request's age and its client follow the message.
    const namesClient = client !== undefined && batches.some(({ records }) => isIdempotentBatch(records));
    if (transactionalId !== null || namesClient) writer.int64(Math.floor(nowMs - waitingSinceMs));
    if (!namesClient) return;
    const { clientId, clientHost = '', principal = ANONYMOUS } = client;
    sender.write(writer, { clientId: shortened(clientId ?? ''), clientHost, principal: shortened(principal) }, 0);
  };
}

/** The bytes are not validated yet. */
export function isIdempotentBatch(records: Uint8Array): boolean {
  return records.length >= BATCH_HEADER_BYTES && storedProducerId(records, 0) >= 0;
}

/** Error messages are omitted, because the forwarded versions of Produce have no field for them. */
export function readResults(reader: ByteReader): ProduceResult[] {
  return response.read(reader, 0).results.map(({ errorCode, baseOffset, logAppendTimeMs, logStartOffset }) => ({
    errorCode: errorCode as ErrorCode,
    baseOffset,
    logAppendTimeMs,
    logStartOffset,
    errorMessage: null,
  }));
}

/** The gateway has authorized the batch. The partition validates it as it does any other. */
export function appendForwarded(
  leader: Leader,
  { groupId, term, content, records }: ForwardedBatch,
  { acks, timeoutMs, apiVersion, transactionalId = null, waitingSinceMs, client }: ProduceOptions,
  done: (result: ProduceResult) => void,
): void {
  const log = leader.cluster.partitionByGroup(groupId);
  if (log?.leaderEpoch !== term) done(failedProduce(ErrorCode.NOT_LEADER_OR_FOLLOWER));
  else if (leader.recordRefusal() !== undefined) done(failedProduce(ErrorCode.POLICY_VIOLATION));
  else log.produce(records, { acks, timeoutMs, apiVersion, transactionalId, waitingSinceMs, client, content }, done);
}

/** `memory` limits the bytes pending at this leader across all gateways. */
export function batchService(leader: Leader, memory: MemoryBudget, clock: Clock): CallService {
  return (_, reader, reply) => {
    if (memory.isExhausted) {
      reply(undefined);
      return undefined;
    }
    const sizeBytes = reader.remaining;
    memory.take(sizeBytes);
    const forwarded = request.read(reader, 0);
    const waitingSinceMs = reader.remaining === 0 ? undefined : clock.monotonicMs() - reader.int64();
    const client = reader.remaining === 0 ? undefined : sender.read(reader, 0);
    const options = waitingSinceMs === undefined ? forwarded : { ...forwarded, waitingSinceMs, client };
    const results: ProduceResult[] = new Array(forwarded.batches.length);
    let unanswered = results.length;
    for (const [position, { groupId, term, digest, mayRewind, records }] of forwarded.batches.entries()) {
      const content = digest === NO_DIGEST ? undefined : { digest, mayRewind };
      const batch = { groupId: groupId as GroupId, term, content, records };
      appendForwarded(leader, batch, options as ProduceOptions, (result) => {
        results[position] = result;
        if (--unanswered > 0) return;
        memory.release(sizeBytes);
        reply((writer) => response.write(writer, { results }, 0));
      });
    }
    return undefined;
  };
}
