import { JobProgress } from '../../src/broker/partition/jobs/job-progress.ts';
import { PartitionJobs } from '../../src/broker/partition/jobs/partition-jobs.ts';

/** The state of a partition without ids, schedules or notes. */
export function noJobs() {
  return new PartitionJobs(
    new JobProgress(
      () => 0,
      () => new Map(),
    ),
    0,
  );
}
