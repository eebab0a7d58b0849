/** Lets the leaders drop the marks of deleted letters. Only a client reads the dead-letter topic, so they cannot tell. */
import pMap from 'p-map';
import type { KafkaClient } from '../../kafka-client.ts';
import { requireOffsets } from '../../list-offsets.ts';
import { unlessRejected } from '../../request-error.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import { letterOf, readWhole } from '../dead-letters/read-letters.ts';
import { askJobs, type JobGroup } from './ask-jobs.ts';

const REQUESTS_AT_ONCE = 8;

/** `letterPartitions` are all partitions of the dead-letter topic. */
export async function forgetOldMarks(
  client: KafkaClient,
  { group, positions }: JobGroup,
  letterPartitions: readonly TopicPartition[],
): Promise<void> {
  const starts = await requireOffsets(client, letterPartitions, 'earliest');
  // While no letter has been deleted, every mark is needed.
  if (starts.every((start) => start === 0)) return;
  const ends = await requireOffsets(client, letterPartitions, 'latest');
  let oldestLetterMs = Number.MAX_SAFE_INTEGER;
  for (const [at, each] of letterPartitions.entries()) {
    for await (const { records } of readWhole(client, { ...each, from: starts[at]!, to: ends[at]! })) {
      const first = records.find((record) => letterOf(record, group) !== undefined);
      if (first === undefined) continue;
      oldestLetterMs = Math.min(oldestLetterMs, Math.max(0, first.timestamp));
      break;
    }
  }
  await pMap(
    positions.filter(({ start }) => start !== null),
    (source) => askJobs(client, source, { action: 'forget', groupId: group, oldestLetterMs }).catch(unlessRejected),
    { concurrency: REQUESTS_AT_ONCE },
  );
}
