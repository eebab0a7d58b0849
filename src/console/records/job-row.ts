/** Jobs as text for a browser. */
import type { Job } from '../../client/operations/jobs/job.ts';
import { inWrittenOrder, printable } from '../../std/printable.ts';
import { lineFrom } from './record-row.ts';

export interface JobRow extends Omit<Job, 'content'> {
  /** One-line excerpts. */
  readonly id: string | null;
  readonly key: string | null;
  readonly value: string | null;
}

export function jobRow({ content, reason, memberId, ...job }: Job): JobRow {
  const line = (bytes: Uint8Array | null | undefined): string | null =>
    bytes ? inWrittenOrder(lineFrom(bytes, 0)) : null;
  return {
    ...job,
    reason: reason && printable(reason),
    memberId: memberId && printable(memberId),
    id: line(content?.id),
    key: line(content?.key),
    value: line(content?.value),
  };
}
