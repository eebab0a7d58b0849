/** Checks the handlers of a queue with delays and order by key. All processes share one clock. */

export interface ScheduledJob {
  readonly key: string;
  /** For a job without a delay, this is when it was sent. */
  readonly dueMs: number;
}

export interface JobRun {
  /** Jobs are numbered in the order of their offsets. */
  readonly job: number;
  readonly startMs: number;
  readonly endMs: number;
}

/** Returns the affected jobs for each kind of violation. */
export function checkJobRuns(jobs: readonly ScheduledJob[], runs: readonly JobRun[]): Record<string, number[]> {
  const byKey = Map.groupBy(runs, ({ job }) => jobs[job]!.key);
  const dueMsOf = ({ job }: JobRun): number => jobs[job]!.dueMs;
  const endingAfterStartOf = (run: JobRun): JobRun[] =>
    byKey.get(jobs[run.job]!.key)!.filter(({ job, endMs }) => job !== run.job && endMs > run.startMs);
  const where = (isWrong: (run: JobRun) => boolean): number[] => runs.filter(isWrong).map(({ job }) => job);
  return {
    'jobs started early': where((run) => run.startMs < dueMsOf(run)),
    'jobs overlapped with another of their key': where((run) =>
      endingAfterStartOf(run).some(({ startMs }) => startMs < run.endMs),
    ),
    'jobs passed an earlier one of their key': where((run) =>
      endingAfterStartOf(run).some((other) => other.job < run.job && dueMsOf(other) <= dueMsOf(run)),
    ),
  };
}
