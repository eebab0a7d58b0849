import { ObjectStoreError, type ObjectStoreErrorKind } from './object-store.ts';

const ADVICE: Readonly<Record<ObjectStoreErrorKind | 'full', string>> = {
  unavailable: 'It goes on by itself once the store answers',
  full: 'It is full, or its quota is used up: give it more room, or keep less in topics (retention.ms, retention.bytes) and in the backup (backup.keep.deleted.ms). It goes on by itself then',
  denied:
    'Look at the credentials (s3.*) and their rights: creating, reading and listing objects, and deleting them if old ones are to be removed. If the bucket demands encryption, set s3.sse.type',
  refused: 'Look at remote.storage.url and s3.*',
};

export function storeAdvice({ kind, isFull }: Pick<ObjectStoreError, 'kind' | 'isFull'>): string {
  return ADVICE[isFull ? 'full' : kind];
}

/** The message of any error, with advice if the store is to blame. */
export function messageWithAdvice(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error instanceof ObjectStoreError ? `${error.message}. ${storeAdvice(error)}` : error.message;
}
