/** Validates a job's id, and turns it into what the partition keeps. */
import { hash } from 'node:crypto';
import type { RecordClaim } from '../../client/batch-claims.ts';
import { ID_HASH_BYTES, ID_WINDOW_MS_MAX } from '../../kafka-protocol/id-claims.ts';
import type { NewJob } from '../queue.d.cts';

const ID_LENGTH_MAX = 1024;
/** UTF-8 replaces each with the same character, so different ids would become equal. */
const LONE_SURROGATE = /\p{Surrogate}/u;

export interface JobId extends RecordClaim {
  readonly bytes: Uint8Array;
}

/** The hash covers the key, because jobs with different keys may be in different partitions. */
export function jobIdOf({ id, idWindowMs }: NewJob, key: Uint8Array | null, runAtMs?: number): JobId | undefined {
  if (id === undefined) {
    if (idWindowMs === undefined) return undefined;
    throw new TypeError('The field idWindowMs needs an id');
  }
  if (typeof id !== 'string') throw new TypeError('The field id must be a string. String() converts a number');
  if (!isId(id, ID_LENGTH_MAX))
    throw new TypeError(`The field id must be a well-formed string of 1 to ${ID_LENGTH_MAX} characters`);
  const windowMs = idWindowMs ?? 0;
  if (!(Number.isFinite(windowMs) && windowMs >= 0 && windowMs <= ID_WINDOW_MS_MAX))
    throw new TypeError(`The field idWindowMs must be a number from 0 to ${ID_WINDOW_MS_MAX}, which is 366 days`);
  const text = `${key?.length ?? -1} ${id}`;
  const digest = hash('sha256', key === null ? text : Buffer.concat([Buffer.from(text), key]), 'binary');
  return {
    bytes: Buffer.from(id),
    hash: digest.slice(0, ID_HASH_BYTES),
    runAtMs,
    windowMs: Math.ceil(windowMs),
  };
}

export function isId(id: unknown, lengthMax: number): id is string {
  return typeof id === 'string' && id !== '' && id.length <= lengthMax && !LONE_SURROGATE.test(id);
}
