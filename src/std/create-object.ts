import { backoffMs, withJitter } from './backoff.ts';
import type { Environment } from './environment.ts';
import { type ObjectStore, ObjectStoreError } from './object-store.ts';
import { sleep } from './sleep.ts';

const ATTEMPTS = 5;
const PAUSE_MS = 200;

/** Retries when the outcome is unknown. `exists` may be due to an earlier attempt, so it is success for unique keys. */
export async function createObject(
  { store, timers, random }: Pick<Environment, 'timers' | 'random'> & { readonly store: Pick<ObjectStore, 'create'> },
  key: string,
  content: readonly Uint8Array[],
): Promise<'created' | 'exists'> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await store.create(key, content);
    } catch (error) {
      const isPassing = error instanceof ObjectStoreError && error.kind === 'unavailable';
      if (!isPassing || attempt === ATTEMPTS) throw error;
      await sleep(timers, withJitter(backoffMs(PAUSE_MS, attempt), random));
    }
  }
}
