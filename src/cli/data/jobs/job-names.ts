import type { JobGroup } from '../../../client/operations/jobs/ask-jobs.ts';
import { type Place, placeName } from '../../../client/operations/jobs/job.ts';

/** An offset alone is enough in a group that reads one partition. */
export type JobName = Place | number;

export function placeOf(name: JobName, { group, positions }: JobGroup): Place {
  if (typeof name !== 'number') return name;
  if (positions.length === 0) throw new Error(`Group ${group} reads no topic yet`);
  const place = { topic: positions[0]!.topic, partition: positions[0]!.partition, offset: name };
  if (positions.length === 1) return place;
  throw new Error(`Group ${group} reads ${positions.length} partitions, so name the job in full: ${placeName(place)}`);
}
