/** Access to a simulated bucket without latency or faults, for setup and checks. */
import { compareObjectKeys } from '../../../src/std/object-key.ts';
import { resolveRange } from '../../../src/std/object-range.ts';
import type { ByteRange, ObjectPage, ObjectStore } from '../../../src/std/object-store.ts';
import type { SimulatedBucket } from '../simulated-object-store.ts';

export class DirectStore implements ObjectStore {
  readonly location: string;
  readonly #bucket: SimulatedBucket;

  constructor(bucket: SimulatedBucket) {
    this.#bucket = bucket;
    this.location = bucket.location;
  }

  async create(key: string, content: readonly Uint8Array[]): Promise<'created' | 'exists'> {
    if (this.#bucket.contentOf(key) !== undefined) return 'exists';
    await this.put(key, content);
    return 'created';
  }

  async put(key: string, content: readonly Uint8Array[]): Promise<void> {
    this.#bucket.change(key, new Uint8Array(Buffer.concat(content)));
  }

  async read(key: string, range?: ByteRange): Promise<Uint8Array | undefined> {
    const content = this.#bucket.contentOf(key);
    if (content === undefined || range === undefined) return content;
    const { from, to } = resolveRange(range, content.length);
    return content.slice(from, to);
  }

  async sizeOf(key: string): Promise<number | undefined> {
    return this.#bucket.contentOf(key)?.length;
  }

  async list(prefix: string, after = ''): Promise<ObjectPage> {
    const keys = this.#bucket.keys().filter((key) => key.startsWith(prefix) && compareObjectKeys(key, after) > 0);
    const objects = keys.map((key) => ({ key, sizeBytes: this.#bucket.contentOf(key)!.length, modifiedMs: 0 }));
    return { objects, isLast: true };
  }

  async remove(keys: readonly string[]): Promise<void> {
    for (const key of keys) this.#bucket.change(key, undefined);
  }
}
