/** An in-memory object store without latency or faults, for tests that run in real time. */
import { type ByteRange, OBJECTS_PER_PAGE, type ObjectPage, type ObjectStore } from '../../src/std/object-store.ts';

export class MapObjectStore implements ObjectStore {
  readonly location: string;
  readonly objects = new Map<string, { readonly content: Uint8Array; readonly modifiedMs: number }>();
  readonly #wallMs: () => number;

  constructor(location: string, wallMs: () => number = () => 0) {
    this.location = location;
    this.#wallMs = wallMs;
  }

  async create(key: string, content: readonly Uint8Array[]): Promise<'created' | 'exists'> {
    if (this.objects.has(key)) return 'exists';
    await this.put(key, content);
    return 'created';
  }

  async put(key: string, content: readonly Uint8Array[]): Promise<void> {
    this.objects.set(key, { content: Buffer.concat(content), modifiedMs: this.#wallMs() });
  }

  async read(key: string, range?: ByteRange): Promise<Uint8Array | undefined> {
    return this.objects.get(key)?.content.slice(range?.from, range?.to);
  }

  async sizeOf(key: string): Promise<number | undefined> {
    return this.objects.get(key)?.content.length;
  }

  async list(prefix: string, after = ''): Promise<ObjectPage> {
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(prefix) && key > after).sort();
    const objects = keys.slice(0, OBJECTS_PER_PAGE).map((key) => {
      const { content, modifiedMs } = this.objects.get(key)!;
      return { key, sizeBytes: content.length, modifiedMs };
    });
    return { objects, isLast: objects.length === keys.length };
  }

  async remove(keys: readonly string[]): Promise<void> {
    for (const key of keys) this.objects.delete(key);
  }
}
