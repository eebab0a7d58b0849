/** The attempts and the backoff that one job has instead of the worker's. A malformed header is ignored. */
import { JOB_HEADER } from '../kafka-protocol/job-headers.ts';
import type { RecordHeader } from '../kafka-protocol/record-cursor.ts';
import { WORKER_RULES } from './options.ts';
import { textIn } from './record-fields.ts';

const BACKOFF_MS_MAX = 3_600_000;

export interface OwnRetries {
  readonly attempts: number | undefined;
  readonly backoffMs: number | undefined;
}

export function ownRetriesIn(headers: readonly RecordHeader[]): OwnRetries {
  return { attempts: numberIn(headers, 'attempts'), backoffMs: numberIn(headers, 'backoffMs') };
}

/** The delay after a failed attempt. As for the group, a first backoff above the maximum is kept. */
export function ownDelayMs({ backoffMs }: OwnRetries, attempt: number, maxMs = BACKOFF_MS_MAX): number | undefined {
  return backoffMs && Math.max(backoffMs, Math.min(backoffMs * 2 ** (attempt - 1), maxMs));
}

function numberIn(headers: readonly RecordHeader[], name: keyof OwnRetries): number | undefined {
  const text = textIn(headers, JOB_HEADER[name]);
  const [, accepts] = WORKER_RULES[name];
  return text && accepts(Number(text)) ? Number(text) : undefined;
}
