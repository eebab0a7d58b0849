/**
 * ListOffsets (2). Linearizable: it waits for a ReadIndex round, so a deposed leader never returns a stale end offset.
 * read_committed sees no record at or after the last stable offset. Lookups include tiered records.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import {
  type ListOffsetsRequest,
  type ListOffsetsResponse,
  listOffsetsApi,
} from '../../kafka-protocol/messages/list-offsets.ts';
import type { Timers } from '../../std/environment.ts';
import { ObjectStoreError } from '../../std/object-store.ts';
import type { TopicImage } from '../cluster/metadata/metadata-image.ts';
import { TOPIC_CONFIGS } from '../config/topic-config.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { PartitionDamageError } from '../partition/log/partition-damage-error.ts';
import type { PartitionLog } from '../partition/partition-log.ts';
import type { TimestampAndOffset } from '../partition/timestamp-lookup.ts';
import { TOPIC } from '../security/rights.ts';
import { firstMentions } from './distinct.ts';
import type { HandlerServices } from './handler-services.ts';
import { confirmed, ledPartition, untilReady } from './partition-access.ts';

type PartitionRequest = ListOffsetsRequest['topics'][number]['partitions'][number];
type PartitionResponse = ListOffsetsResponse['topics'][number]['partitions'][number];

interface LookupOptions {
  readonly apiVersion: number;
  readonly isCommitted: boolean;
  /** The client's limit for lookups in the bucket (v10+). It has none unless this is positive. */
  readonly timeoutMs: number;
}

const LATE = Symbol('late');
const LEADER_EPOCH_SINCE_VERSION = 4;
const LOOKUP_MS_MAX = 20_000;
const READ_COMMITTED = 1;
const LATEST = -1;
const EARLIEST = -2;
const MAX_TIMESTAMP = -3;
const EARLIEST_LOCAL = -4;
const LATEST_TIERED = -5;
const EARLIEST_PENDING_UPLOAD = -6;
/** The first API version that supports each special timestamp. */
const SINCE: { readonly [timestamp: number]: number } = {
  [LATEST]: 1,
  [EARLIEST]: 1,
  [MAX_TIMESTAMP]: 7,
  [EARLIEST_LOCAL]: 8,
  [LATEST_TIERED]: 9,
  [EARLIEST_PENDING_UPLOAD]: 11,
};

export function listOffsetsHandler(services: HandlerServices): AnyHandler {
  return defineHandler({
    api: listOffsetsApi,
    access: [TOPIC.describe],
    async handle(request, context) {
      const { apiVersion } = context;
      const options = {
        apiVersion,
        isCommitted: request.isolationLevel === READ_COMMITTED,
        timeoutMs: request.timeoutMs,
      };
      const isFirst = firstMentions();
      const topics = await Promise.all(
        request.topics.map(async ({ name, partitions }) => {
          const { errorCode } = TOPIC.describe;
          if (!context.isAllowed(TOPIC.describe, name)) {
            return { name, partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })) };
          }
          const answers = partitions.map((partition) =>
            isFirst(name, partition.partitionIndex)
              ? listOffset(services, name, partition, options)
              : { partitionIndex: partition.partitionIndex, errorCode: ErrorCode.INVALID_REQUEST },
          );
          return { name, partitions: await Promise.all(answers) };
        }),
      );
      return { topics };
    },
  });
}

async function listOffset(
  { cluster, timers }: HandlerServices,
  topic: string,
  { partitionIndex, currentLeaderEpoch, timestamp }: PartitionRequest,
  { apiVersion, isCommitted, timeoutMs }: LookupOptions,
): Promise<PartitionResponse> {
  const failed = (errorCode: ErrorCode): PartitionResponse => ({ partitionIndex, errorCode });
  if (timestamp < 0 && apiVersion < (SINCE[timestamp] ?? Number.POSITIVE_INFINITY)) {
    return failed(ErrorCode.UNSUPPORTED_VERSION);
  }
  const image = cluster.image.topics.get(topic);
  const access = ledPartition(cluster, image, partitionIndex, currentLeaderEpoch);
  if (access.kind === 'error') return failed(access.errorCode);
  const { log } = access;
  const notYet = apiVersion >= 5 ? ErrorCode.OFFSET_NOT_AVAILABLE : ErrorCode.LEADER_NOT_AVAILABLE;
  if (!(await untilReady(log, timers))) return failed(log.isLeader ? notYet : ErrorCode.NOT_LEADER_OR_FOLLOWER);
  if (!(await confirmed(log))) return failed(log.isLeader ? notYet : ErrorCode.NOT_LEADER_OR_FOLLOWER);
  try {
    const isLimited = timeoutMs > 0 && timeoutMs <= LOOKUP_MS_MAX && log.tieredEndOffset !== undefined;
    const lookup =
      timestamp === EARLIEST_PENDING_UPLOAD ? firstPendingUpload(log, image!) : find(log, timestamp, isCommitted);
    const found = await inTime(lookup, isLimited ? timeoutMs : LOOKUP_MS_MAX, timers);
    if (found === LATE) return failed(isLimited ? ErrorCode.REQUEST_TIMED_OUT : ErrorCode.KAFKA_STORAGE_ERROR);
    return {
      partitionIndex,
      errorCode: ErrorCode.NONE,
      timestamp: found?.timestampMs ?? -1,
      offset: found?.offset ?? -1,
      ...(apiVersion >= LEADER_EPOCH_SINCE_VERSION ? { leaderEpoch: found?.leaderEpoch ?? -1 } : {}),
    };
  } catch (error) {
    if (error instanceof PartitionDamageError || error instanceof ObjectStoreError)
      return failed(ErrorCode.KAFKA_STORAGE_ERROR);
    throw error;
  }
}

/** A lookup in the bucket can take longer than clients wait for a response. */
function inTime<T>(lookup: T | Promise<T>, limitMs: number, timers: Timers): T | Promise<T | typeof LATE> {
  if (!(lookup instanceof Promise)) return lookup;
  return new Promise((resolve, reject) => {
    const timer = timers.after(limitMs, () => resolve(LATE));
    lookup.then(resolve, reject).finally(() => timer.cancel());
  });
}

function firstPendingUpload(log: PartitionLog, { configs }: TopicImage): TimestampAndOffset | undefined {
  if (!TOPIC_CONFIGS['remote.storage.enable'].parse(configs.get('remote.storage.enable') ?? 'false')) return undefined;
  return { timestampMs: -1, offset: Math.max(log.tieredEndOffset ?? 0, log.logStartOffset), leaderEpoch: -1 };
}

function find(
  log: PartitionLog,
  timestamp: number,
  isCommitted: boolean,
): TimestampAndOffset | undefined | Promise<TimestampAndOffset | undefined> {
  const tiered = log.tieredEndOffset;
  const end = isCommitted ? log.lastStableOffset : log.highWatermark;
  switch (timestamp) {
    case LATEST:
      return { timestampMs: -1, offset: end, leaderEpoch: log.leaderEpoch };
    case EARLIEST:
      return { timestampMs: -1, offset: log.logStartOffset, leaderEpoch: -1 };
    case EARLIEST_LOCAL:
      return { timestampMs: -1, offset: log.localStartOffset, leaderEpoch: -1 };
    case LATEST_TIERED:
      return tiered === undefined ? undefined : { timestampMs: -1, offset: tiered - 1, leaderEpoch: -1 };
    case MAX_TIMESTAMP:
      return isCommitted ? below(end, log.findMaxTimestamp()) : log.findMaxTimestamp();
    default:
      return isCommitted ? below(end, log.findByTimestamp(timestamp)) : log.findByTimestamp(timestamp);
  }
}

async function below(
  end: number,
  lookup: Promise<TimestampAndOffset | undefined>,
): Promise<TimestampAndOffset | undefined> {
  const found = await lookup;
  return found !== undefined && found.offset < end ? found : undefined;
}
