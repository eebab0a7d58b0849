/**
 * Finds out how the transactions of records ended. Before the last stable offset, a `read_committed` Fetch hides the
 * aborted ones. After it, a transaction is either its producer's open one, or ends at that producer's next marker.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { fetchApi } from '../../kafka-protocol/messages/fetch.ts';
import { iterateBatches, type RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { readRecords } from '../../kafka-protocol/records.ts';
import { describeProducers } from '../admin/transactions.ts';
import { bufferOf } from '../bytes-as-text.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { ISOLATION_LEVELS, type Isolation } from '../list-offsets.ts';
import { expectNone } from '../request-error.ts';
import { nameOf, type TopicPartition } from '../topic-partition.ts';
import { visibilityIn } from './fetched-pieces.ts';
import { FETCH_VERSION } from './read-partitions.ts';

export type Outcome = 'committed' | 'aborted' | 'open';

interface Lookup extends TopicPartition {
  readonly client: KafkaClient;
  readonly signal: AbortSignal;
  /** The offsets whose batches have not been seen, highest first. */
  readonly pending: number[];
  readonly outcomes: Map<number, Outcome>;
}

const FETCH_BYTES = 2 ** 18;
const MARKER_FETCHES_MAX = 256;

/** An offset is omitted if its record has been deleted, or if its marker is too far away to search for. */
export async function transactionOutcomes(
  client: KafkaClient,
  { offsets, ...place }: TopicPartition & { readonly offsets: readonly number[] },
  signal: AbortSignal,
): Promise<Map<number, Outcome>> {
  const lookup: Lookup = { ...place, client, signal, pending: offsets.toSorted((a, b) => b - a), outcomes: new Map() };
  await settleStable(lookup);
  if (lookup.pending.length > 0) await settleUnstable(lookup);
  return lookup.outcomes;
}

async function settleStable(lookup: Lookup): Promise<void> {
  const { pending, outcomes } = lookup;
  const asked = [...pending];
  for (const offset of await visibleOffsets(lookup, 'read_committed')) outcomes.set(offset, 'committed');
  const hidden = asked.slice(pending.length).filter((offset) => !outcomes.has(offset));
  // A hidden record may also have been deleted or compacted away.
  for (const offset of await visibleOffsets({ ...lookup, pending: hidden }, 'read_uncommitted'))
    outcomes.set(offset, 'aborted');
}

/** Takes pending offsets as far as a consumer with this isolation can read, and returns those that it gets. */
async function visibleOffsets(lookup: Lookup, isolation: Isolation): Promise<number[]> {
  const { pending } = lookup;
  const visible: number[][] = [];
  while (pending.length > 0) {
    const before = pending.length;
    const fetched = await fetchFrom(lookup, pending.at(-1)!, isolation);
    if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) pending.pop();
    const isVisible = visibilityIn(fetched);
    for (const batch of fetched.batches) {
      const offsets = takeOffsets(pending, batch);
      if (isVisible(batch)) visible.push(offsets);
    }
    if (pending.length === before) break;
  }
  return visible.flat();
}

async function settleUnstable(lookup: Lookup): Promise<void> {
  const { client, pending, outcomes } = lookup;
  const openFrom = new Map((await describeProducers(client, lookup)).map((each) => [each.producerId, each.openOffset]));
  const awaitingMarker = new Map<number, number[]>();
  function see(batch: RecordBatch): void {
    const { producerId, baseOffset } = batch;
    const offsets = takeOffsets(pending, batch);
    const earlier = awaitingMarker.get(producerId) ?? [];
    if (batch.isControl && awaitingMarker.delete(producerId)) settle(earlier, outcomeOf(batch));
    else if (!batch.isTransactional) settle(offsets, 'committed');
    else if (baseOffset >= (openFrom.get(producerId) ?? Number.POSITIVE_INFINITY)) settle(offsets, 'open');
    else if (offsets.length > 0) awaitingMarker.set(producerId, earlier.concat(offsets));
  }
  function settle(offsets: readonly number[], outcome: Outcome): void {
    for (const offset of offsets) outcomes.set(offset, outcome);
  }
  let next = pending.at(-1);
  for (let left = pending.length + MARKER_FETCHES_MAX; left > 0 && next !== undefined; left--) {
    const { batches } = await fetchFrom(lookup, next, 'read_uncommitted');
    if (batches.length === 0) return;
    for (const batch of batches) see(batch);
    next = awaitingMarker.size > 0 ? batches.at(-1)!.lastOffset + 1 : pending.at(-1);
  }
}

/** Removes the offsets up to the end of the batch, and returns those of its records. */
function takeOffsets(pending: number[], batch: RecordBatch): number[] {
  const taken = pending.splice(pending.findLastIndex((offset) => offset > batch.lastOffset) + 1);
  return batch.isControl || batch.recordCount === 0 ? [] : taken.filter((offset) => offset >= batch.baseOffset);
}

/** A marker's key is a version and a type, which is 0 for an abort. */
function outcomeOf(marker: RecordBatch): Outcome {
  return bufferOf(readRecords(marker)[0]!.key!).readInt16BE(2) === 0 ? 'aborted' : 'committed';
}

async function fetchFrom(lookup: Lookup, fetchOffset: number, isolation: Isolation) {
  const { client, topic, partition, signal } = lookup;
  signal.throwIfAborted();
  const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: FETCH_BYTES }] }];
  const { responses } = await client.askLeader(topic, partition, {
    api: fetchApi,
    body: { maxWaitMs: 0, minBytes: 1, maxBytes: FETCH_BYTES, isolationLevel: ISOLATION_LEVELS[isolation], topics },
    maxVersion: FETCH_VERSION,
    codeOf(response) {
      const found = response.responses[0]?.partitions[0];
      // A quota, or a read from tiered storage that is still under way, leaves a response empty.
      if (found === undefined) return ErrorCode.REQUEST_TIMED_OUT;
      const isEarly = !found.records?.length && fetchOffset < found.lastStableOffset;
      return found.errorCode || (isEarly ? ErrorCode.REQUEST_TIMED_OUT : ErrorCode.NONE);
    },
  });
  const fetched = responses[0]?.partitions[0];
  if (fetched === undefined)
    throw new Error(`The leader of ${nameOf(lookup)} returns nothing, possibly because of a quota`);
  if (fetched.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) expectNone(nameOf(lookup), fetched.errorCode);
  return { ...fetched, batches: [...iterateBatches(fetched.records ?? new Uint8Array())] };
}
