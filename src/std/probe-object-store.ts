import type { Random } from './environment.ts';
import { toHex } from './hex.ts';
import { type ObjectStore, ObjectStoreError } from './object-store.ts';

export interface ProbeOptions {
  readonly prefix: string;
  readonly random: Random;
  /** Gets the key of the probe's object if that may stay behind by accident. */
  readonly onLeft?: (key: string) => void;
}

/**
 * Finds out whether a store can be relied on: some overwrite what should only be created, and a web server at a mistyped endpoint may
 * answer 200 to everything. Missing rights to create, read or list show here too. Throws an {@link ObjectStoreError}, `refused` if the store will not do.
 */
export async function probeObjectStore(store: ObjectStore, options: ProbeOptions): Promise<void> {
  const key = `${options.prefix}.flotilla-probe-${toHex(options.random.bytes(8))}`;
  const contents = [new Uint8Array([1]), new Uint8Array([2, 2])];
  const refuse = (why: string): never => {
    throw new ObjectStoreError('refused', `${store.location} can not be used: ${why}`);
  };
  try {
    const outcomes = [await store.create(key, [contents[0]!]), await store.create(key, [contents[1]!])];
    const size = await store.sizeOf(key);
    if (outcomes[0] !== 'created') refuse('it says that a new object had been there before');
    if (size !== 1 && size !== 2) refuse('it accepts objects and does not keep them. Is s3.endpoint an S3 server?');
    if (outcomes[1] !== 'exists' || size !== 1) {
      refuse(
        'it overwrites objects that should only be created (it ignores If-None-Match: *, as Google Cloud Storage does)',
      );
    }
    const { objects } = await store.list(key);
    if (objects.length !== 1 || objects[0]!.key !== key) refuse('it does not list an object that was just created');
  } catch (error) {
    options.onLeft?.(key);
    throw error;
  } finally {
    await store.remove([key]).catch((error: unknown) => {
      // Credentials that may not delete are a sound setup; they leave one byte behind.
      if (!(error instanceof ObjectStoreError && error.kind === 'denied')) options.onLeft?.(key);
    });
  }
}
