/** Gives the headers of a job another time or priority. */
import { JOB_HEADER } from '../../../kafka-protocol/job-headers.ts';
import type { Priority } from '../../../kafka-protocol/job-kinds.ts';
import type { RecordHeader } from '../../../kafka-protocol/record-cursor.ts';
import { RUN_AT_HEADER, runAtHeader } from '../../../kafka-protocol/run-at-header.ts';

export interface HeaderChange {
  /** In milliseconds since 1970. */
  readonly due?: number | undefined;
  readonly priority?: Priority | undefined;
}

export function changeHeaders(
  headers: readonly RecordHeader[],
  { due, priority }: HeaderChange,
): readonly RecordHeader[] {
  if (due === undefined && priority === undefined) return headers;
  const changed = headers.filter(
    ({ key }) =>
      !(key === RUN_AT_HEADER && due !== undefined) && !(key === JOB_HEADER.priority && priority !== undefined),
  );
  if (due !== undefined) changed.push(runAtHeader(due));
  if (priority !== undefined && priority !== 'normal')
    changed.push({ key: JOB_HEADER.priority, value: Buffer.from(priority) });
  return changed;
}
