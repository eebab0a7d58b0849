/** Reads and resets the progress of share groups. */

import type { DecodedResponseOf } from '../../kafka-protocol/api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { LatestFailures } from '../../kafka-protocol/latest-failures.ts';
import {
  alterShareGroupOffsetsApi,
  describeShareGroupOffsetsApi,
  type ShareCounts,
  type ShareFailure,
  type ShareHold,
} from '../../kafka-protocol/messages/share-group-offsets.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { expectNone } from '../request-error.ts';
import { byName, nameOf, perTopic, type TopicPartition } from '../topic-partition.ts';
import { type CommittedOffset, GroupHasMembersError } from './group-positions.ts';

/** The figures are null while the partition is offline, and until the group has started in it. */
export interface SharePosition extends TopicPartition {
  readonly isOffline: boolean;
  /** The offset of the oldest unfinished record. Later ones may be finished. */
  readonly start: number | null;
  /** The number of unfinished offsets, without the scheduled jobs. */
  readonly lag: number | null;
  /** The delayed jobs that are not due. */
  readonly scheduled: number | null;
  /** How long the oldest available job has waited. Only topics with delayed delivery report it. */
  readonly waitingMs: number | null;
  /** Kafka reports no counts. */
  readonly counts: ShareCounts | null;
  /** The part of `counts.dead` that has been neither retried, discarded nor resent. */
  readonly openDead: number | null;
  /** Many of the recent records were rejected or ran out of attempts. */
  readonly isDying: boolean;
  /** Present if several records have failed, and none has been accepted for a minute. */
  readonly isFailing?: true;
  /** Present if the group is paused, or if a limit has made jobs wait within the last minute. */
  readonly heldBy?: ShareHold;
}

/** The failures of all partitions that have one reason. The partition is that of the latest. */
export interface GroupFailure extends ShareFailure, TopicPartition {}

const REASONS_MAX = 20;

type Described = DecodedResponseOf<typeof describeShareGroupOffsetsApi>['groups'][number];

/** Without `partitions`, it describes those of all topics that the group has read. */
export async function sharePositions(
  client: KafkaClient,
  group: string,
  partitions?: readonly TopicPartition[],
): Promise<SharePosition[]> {
  return sharePositionsIn(await describeOffsets(client, group, false, partitions));
}

/** The latest failure comes first. Kafka reports none, and neither do topics that the client may not read. */
export async function shareReport(
  client: KafkaClient,
  group: string,
): Promise<{ positions: SharePosition[]; failures: GroupFailure[] }> {
  const described = await describeOffsets(client, group, true);
  const all = described.topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, failures }) =>
      failures.map((each) => ({ ...each, topic, partition })),
    ),
  );
  const merged = new LatestFailures<GroupFailure>(all.length);
  for (const each of all.sort((some, other) => some.timeMs - other.timeMs)) merged.add(each);
  return { positions: sharePositionsIn(described), failures: merged.all.slice(0, REASONS_MAX) };
}

async function describeOffsets(
  client: KafkaClient,
  group: string,
  includeFailures: boolean,
  wanted?: readonly TopicPartition[],
): Promise<Described> {
  const topics =
    wanted &&
    perTopic(wanted, ({ partition }) => partition).map(({ name, partitions }) => ({ topicName: name, partitions }));
  const { groups } = await client.askCoordinator(group, {
    api: describeShareGroupOffsetsApi,
    body: { groups: [{ groupId: group, topics: topics ?? null }], includeFailures },
    codeOf: (response) => response.groups[0]?.errorCode,
  });
  expectNone(`Offsets of group ${group}`, groups[0]!.errorCode, groups[0]!.errorMessage);
  return groups[0]!;
}

export function sharePositionsIn({ topics }: Described): SharePosition[] {
  const positions = topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.map(
      ({
        partitionIndex: partition,
        errorCode,
        heldBy,
        startOffset,
        lag,
        counts,
        scheduled,
        waitingMs,
        isDying,
        isFailing,
        handledDead,
      }) => {
        const isOffline = errorCode !== ErrorCode.NONE;
        const known = (value: number): number | null => (isOffline || value < 0 ? null : value);
        const figures = { start: known(startOffset), lag: known(lag), counts: counts.waiting < 0 ? null : counts };
        const delays = { scheduled: figures.start === null ? null : scheduled, waitingMs: known(waitingMs) };
        const openDead = figures.counts && figures.counts.dead - handledDead;
        return {
          topic,
          partition,
          isOffline,
          ...figures,
          ...delays,
          openDead,
          isDying,
          ...(isFailing && { isFailing }),
          ...(heldBy && { heldBy: heldBy as ShareHold }),
        };
      },
    ),
  );
  return positions.sort(byName);
}

export function holdIn(positions: readonly SharePosition[]): ShareHold | undefined {
  return positions.find(({ heldBy }) => heldBy !== undefined)?.heldBy;
}

export function scheduledIn(positions: readonly SharePosition[]): number {
  return positions.reduce((sum, { scheduled }) => sum + (scheduled ?? 0), 0);
}

export function startOffsetsIn(positions: readonly SharePosition[]): CommittedOffset[] {
  return positions.flatMap(({ topic, partition, start }) =>
    start === null ? [] : { topic, partition, offset: start },
  );
}

/** Throws {@link GroupHasMembersError} unless the group is empty. */
export async function setStartOffsets(
  client: KafkaClient,
  group: string,
  offsets: readonly CommittedOffset[],
): Promise<void> {
  const topics = perTopic(offsets, ({ partition, offset }) => ({ partitionIndex: partition, startOffset: offset }));
  const response = await client.askCoordinator(group, {
    api: alterShareGroupOffsetsApi,
    body: { groupId: group, topics: topics.map(({ name, partitions }) => ({ topicName: name, partitions })) },
    codeOf: ({ errorCode, responses }) =>
      errorCode || responses.flatMap(({ partitions }) => partitions).find((each) => each.errorCode)?.errorCode,
  });
  if (response.errorCode === ErrorCode.NON_EMPTY_GROUP) throw new GroupHasMembersError(group);
  expectNone(`Group ${group}`, response.errorCode, response.errorMessage);
  for (const { topicName: topic, partitions } of response.responses) {
    for (const { partitionIndex: partition, errorCode, errorMessage } of partitions)
      expectNone(`Start offset of ${group} in ${nameOf({ topic, partition })}`, errorCode, errorMessage);
  }
}
