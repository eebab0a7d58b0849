/** Validates a job's id, and turns it into what the partition keeps. */

import type { RecordClaim } from '../../client/batch-claims.ts';
import { jobIdHash } from '../../client/job-id-hash.ts';
import { ID_WINDOW_MS_MAX } from '../../kafka-protocol/id-claims.ts';
import type { NewJob } from '../queue.d.cts';

const ID_LENGTH_MAX = 1024;
/** UTF-8 replaces each with the same character, so different ids would become equal. */
const LONE_SURROGATE = /\p{Surrogate}/u;

export interface JobId extends RecordClaim {
  readonly bytes: Uint8Array;
}

export function jobIdOf(
  { id, idWindowMs, replace }: NewJob,
  key: Uint8Array | null,
  runAtMs?: number,
): JobId | undefined {
  if (replace !== undefined && typeof replace !== 'boolean') throw new TypeError('The field replace must be a boolean');
  if (id === undefined) {
    if (idWindowMs === undefined && !replace) return undefined;
    throw new TypeError(`The field ${replace ? 'replace' : 'idWindowMs'} needs an id`);
  }
  checkId(id, 'field id');
  const windowMs = idWindowMs ?? 0;
  if (!(Number.isFinite(windowMs) && windowMs >= 0 && windowMs <= ID_WINDOW_MS_MAX))
    throw new TypeError(`The field idWindowMs must be a number from 0 to ${ID_WINDOW_MS_MAX}, which is 366 days`);
  return {
    bytes: Buffer.from(id),
    hash: jobIdHash(id, key),
    runAtMs,
    windowMs: Math.ceil(windowMs),
    replaces: replace === true,
  };
}

export function checkId(id: unknown, subject: string): void {
  if (typeof id !== 'string') throw new TypeError(`The ${subject} must be a string. String() converts a number`);
  if (!isId(id, ID_LENGTH_MAX))
    throw new TypeError(`The ${subject} must be a well-formed string of 1 to ${ID_LENGTH_MAX} characters`);
}

export function isId(id: unknown, lengthMax: number): id is string {
  return typeof id === 'string' && id !== '' && id.length <= lengthMax && !LONE_SURROGATE.test(id);
}
