/** Collects the schedules of many topics. No request has those of more than one. */
import { repetitionOf, type ScheduleRow, scheduleRows } from '../../client/operations/schedule-rows.ts';
import { RequestError } from '../../client/request-error.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { inWrittenOrder, printable } from '../../std/printable.ts';
import type { Context } from '../context.ts';
import { counted, listed } from '../format.ts';
import { sentenceOf } from '../sentence-of.ts';
import { queuesIn } from '../views/queues.ts';
import { requireTopic } from '../views/topics-view.ts';
import type { ClusterSnapshot } from '../watch/cluster-watch.ts';
import type { Topic } from '../watch/poll.ts';

/** An open page repeats the search after each poll. */
const TOPICS_MAX = 100;

export interface FoundSchedule extends ScheduleRow {
  readonly topic: string;
  /** The id, with its control characters escaped. */
  readonly name: string;
  readonly repeats: string;
}

export interface FoundSchedules {
  readonly schedules: readonly FoundSchedule[];
  /** Why schedules may be missing. */
  readonly problems: readonly string[];
}

export async function findSchedules(only: string | undefined, { client, watch }: Context): Promise<FoundSchedules> {
  const { picture } = watch;
  if (picture === undefined) throw new Error('No broker has responded yet');
  const topics = only === undefined ? queuesFirst(picture) : [requireTopic(picture, only)];
  const offline: string[] = [];
  const denied: string[] = [];
  const failures: string[] = [];
  const own = client.fork();
  async function search({ name: topic, partitions }: Topic): Promise<FoundSchedule[]> {
    const isOffline = partitions[0]?.leader === undefined;
    if (isOffline) offline.push(topic);
    const rows = isOffline
      ? []
      : await scheduleRows(own, topic).catch((error: Error) => {
          if (error instanceof RequestError && error.code === ErrorCode.TOPIC_AUTHORIZATION_FAILED) denied.push(topic);
          else failures.push(sentenceOf(error));
          return [];
        });
    return rows.map((row) => ({ ...row, topic, name: inWrittenOrder(printable(row.id)), repeats: repetitionOf(row) }));
  }
  const found = await Promise.all(topics.slice(0, TOPICS_MAX).map(search)).finally(() => own.close());
  const skipped = topics.length - TOPICS_MAX;
  const problems = [
    skipped > 0 &&
      `${counted(skipped, 'further topic was', 'further topics were')} not searched. Choose a topic to see its schedules.`,
    offline.length > 0 && `Partition 0 is offline, so schedules may be missing for ${listed(offline)}.`,
    denied.length > 0 && `You need Read or Write to see the schedules of ${listed(denied.sort())}.`,
    failures[0],
  ];
  return { schedules: found.flat(), problems: problems.filter((each) => typeof each === 'string') };
}

function queuesFirst(picture: ClusterSnapshot): Topic[] {
  const served = new Set(queuesIn(picture).flatMap(({ topics }) => topics));
  return [...picture.look.topics.values()]
    .filter(({ isInternal }) => !isInternal)
    .sort(
      (some, other) =>
        Number(served.has(other.name)) - Number(served.has(some.name)) || (some.name < other.name ? -1 : 1),
    );
}
