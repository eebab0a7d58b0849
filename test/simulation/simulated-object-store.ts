/**
 * A bucket in virtual time that outlives the simulated processes. A process gets an {@link ObjectStore} from {@link
 * SimulatedBucket.connect}. Once it is killed, its calls never settle, and may or may not take effect. Every call is
 * hashed, so that two runs of a seed can be compared.
 */
import { assert } from '../../src/std/assert.ts';
import { checkObjectKey, compareObjectKeys } from '../../src/std/object-key.ts';
import { checkRange, resolveRange } from '../../src/std/object-range.ts';
import {
  type ByteRange,
  OBJECTS_PER_PAGE,
  type ObjectPage,
  type ObjectStore,
  ObjectStoreError,
} from '../../src/std/object-store.ts';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { EventHash } from './event-hash.ts';
import type { SimulatedMachineTime, SimulatedTime } from './simulated-clock.ts';

/** The active faults. Shares refer to write calls (create, put, remove). */
export interface BucketFaults {
  /** All calls fail as `unavailable`, without effect. */
  unavailable: boolean;
  /** The same with `denied`. */
  denied: boolean;
  full: boolean;
  /** Fail as `unavailable`, without effect. */
  failedWrites: number;
  /** Take effect, but fail as `unavailable`. */
  lostAnswers: number;
  /** Fail as `unavailable`, and take effect up to {@link LATE_MS} later. */
  lateWrites: number;
  /** Multiplies the latency. */
  slowness: number;
}

export const HEALTHY_BUCKET: Readonly<BucketFaults> = {
  unavailable: false,
  denied: false,
  full: false,
  failedWrites: 0,
  lostAnswers: 0,
  lateWrites: 0,
  slowness: 1,
};

/** The longest time after which a failed call can still take effect. */
export const LATE_MS = 60_000;

interface StoredContent {
  readonly content: Uint8Array;
  readonly modifiedMs: number;
}

type Operation = 'create' | 'put' | 'remove' | 'read' | 'sizeOf' | 'list';

export interface SimulatedBucketOptions {
  readonly seed?: number;
  readonly name?: string;
  /** The round trip of a call. */
  readonly latencyMs?: (random: SeededRandom) => number;
}

export class SimulatedBucket {
  readonly location: string;
  readonly faults: BucketFaults = { ...HEALTHY_BUCKET };
  calls = 0;
  /** A key for each creation, replacement and removal so far, so that oracles need not search the whole bucket. */
  readonly changedKeys: string[] = [];
  /** Called for each call before it takes effect. */
  onCall: (operation: Operation, key: string) => void = () => undefined;
  /** Whether the creation of a key is answered with success although nothing is stored. */
  swallows: (key: string) => boolean = () => false;
  /** Called when an object is created or replaced. */
  onStored: (key: string, content: Uint8Array) => void = () => undefined;
  /** Called when a part of an object is downloaded. */
  onRead: (key: string, sizeBytes: number) => void = () => undefined;
  readonly #time: SimulatedTime;
  readonly #random: SeededRandom;
  readonly #latencyMs: (random: SeededRandom) => number;
  readonly #objects = new Map<string, StoredContent>();
  readonly #sortedKeys: string[] = [];
  readonly #hash = new EventHash();

  constructor(time: SimulatedTime, options: SimulatedBucketOptions = {}) {
    this.#time = time;
    this.#random = new SeededRandom(options.seed ?? 0);
    this.#latencyMs = options.latencyMs ?? ((random) => 5 + random.next() * 45);
    this.location = `s3://${options.name ?? 'simulated'}`;
  }

  /** A client for one process. Without a machine, the process never dies. */
  connect(machine: SimulatedMachineTime = this.#time.machine()): ObjectStore {
    return new SimulatedObjectStore(this, machine);
  }

  /** Hash of all calls so far, with the bytes written. */
  get hash(): number {
    return this.#hash.value;
  }

  // Direct access for tests.

  /** Adds a listener to {@link onStored}. */
  watchStored(listener: SimulatedBucket['onStored']): void {
    const earlier = this.onStored;
    this.onStored = (key, content) => {
      earlier(key, content);
      listener(key, content);
    };
  }

  keys(): string[] {
    return [...this.#sortedKeys];
  }

  contentOf(key: string): Uint8Array | undefined {
    return this.#objects.get(key)?.content;
  }

  /** Creates, replaces or, without content, removes an object at once. */
  change(key: string, content: Uint8Array | undefined): void {
    if (content !== undefined) return this.store(key, content);
    if (this.#objects.delete(key)) this.#sortedKeys.splice(this.#positionOf(key), 1);
    this.changedKeys.push(key);
  }

  // Called by the clients.

  /** Runs `effect` between the request and response latencies. Settles only if the machine is still alive. */
  run<T>(
    machine: SimulatedMachineTime,
    call: { readonly operation: Operation; readonly key: string; readonly content?: Uint8Array },
    effect: (objects: ReadonlyMap<string, StoredContent>) => T,
  ): Promise<T> {
    const { operation, key, content } = call;
    this.calls++;
    this.#hash.text(operation).text(key).number(this.#time.now);
    if (content !== undefined) this.#hash.bytes(content);
    const isWrite = operation === 'create' || operation === 'put' || operation === 'remove';
    const random = this.#random;
    const thereMs = this.#latencyMs(random) * 0.5 * this.faults.slowness;
    const backMs = this.#latencyMs(random) * 0.5 * this.faults.slowness;
    const what = `${operation} ${this.location}/${key}`;
    return new Promise((resolve, reject) => {
      const answer = (settle: () => void): void => void this.#time.after(backMs, settle, machine);
      const fail = (kind: 'unavailable' | 'denied', why: string, isFull = false): void =>
        answer(() => reject(new ObjectStoreError(kind, `${what}: ${why}`, { isFull })));
      this.#time.after(thereMs, () => {
        // Its process died while the request was under way.
        if (machine.state === 'killed' && random.chance(0.5)) return;
        this.onCall(operation, key);
        const { faults } = this;
        if (faults.unavailable) return fail('unavailable', 'the store does not answer');
        if (faults.denied) return fail('denied', 'the credentials are refused');
        if (faults.full && content !== undefined) return fail('unavailable', 'there is no room', true);
        if (isWrite && random.chance(faults.failedWrites)) return fail('unavailable', 'the store is busy');
        if (isWrite && random.chance(faults.lateWrites)) {
          this.#time.after(random.next() * LATE_MS, () => effect(this.#objects));
          return fail('unavailable', 'no answer in time');
        }
        const result = effect(this.#objects);
        if (isWrite && random.chance(faults.lostAnswers)) return fail('unavailable', 'the connection broke');
        answer(() => resolve(result));
      });
    });
  }

  store(key: string, content: Uint8Array): void {
    if (!this.#objects.has(key)) this.#sortedKeys.splice(this.#positionOf(key), 0, key);
    this.changedKeys.push(key);
    this.#objects.set(key, { content, modifiedMs: this.#time.wallMs() });
    this.onStored(key, content);
  }

  keysWith(prefix: string): string[] {
    const from = this.#positionOf(prefix);
    let to = from;
    while (this.#sortedKeys[to]?.startsWith(prefix)) to++;
    return this.#sortedKeys.slice(from, to);
  }

  /** Where the key is, or would be. */
  #positionOf(key: string): number {
    let low = 0;
    for (let high = this.#sortedKeys.length; low < high;) {
      const middle = (low + high) >> 1;
      if (compareObjectKeys(this.#sortedKeys[middle]!, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** One process's view of a {@link SimulatedBucket}. */
class SimulatedObjectStore implements ObjectStore {
  readonly location: string;
  readonly #bucket: SimulatedBucket;
  readonly #machine: SimulatedMachineTime;

  constructor(bucket: SimulatedBucket, machine: SimulatedMachineTime) {
    this.#bucket = bucket;
    this.#machine = machine;
    this.location = bucket.location;
  }

  async create(key: string, pieces: readonly Uint8Array[]): Promise<'created' | 'exists'> {
    return this.#write('create', key, pieces);
  }

  async put(key: string, pieces: readonly Uint8Array[]): Promise<void> {
    await this.#write('put', key, pieces);
  }

  async read(key: string, range?: ByteRange, memory?: Uint8Array): Promise<Uint8Array | undefined> {
    checkObjectKey(key);
    if (range !== undefined) checkRange(range);
    const bytes = await this.#bucket.run(this.#machine, { operation: 'read', key }, (objects) => {
      const content = objects.get(key)?.content;
      if (content === undefined) return undefined;
      const { from, to } = resolveRange(range, content.length);
      this.#bucket.onRead(key, to - from);
      return content.slice(from, to);
    });
    if (bytes === undefined || memory === undefined || memory.length < bytes.length) return bytes;
    memory.set(bytes);
    return memory.subarray(0, bytes.length);
  }

  async sizeOf(key: string): Promise<number | undefined> {
    checkObjectKey(key);
    return this.#bucket.run(this.#machine, { operation: 'sizeOf', key }, (objects) => objects.get(key)?.content.length);
  }

  async list(prefix: string, after = ''): Promise<ObjectPage> {
    return this.#bucket.run(this.#machine, { operation: 'list', key: prefix }, (objects) => {
      const keys = this.#bucket.keysWith(prefix).filter((key) => compareObjectKeys(key, after) > 0);
      const page = keys.slice(0, OBJECTS_PER_PAGE).map((key) => {
        const { content, modifiedMs } = objects.get(key)!;
        return { key, sizeBytes: content.length, modifiedMs };
      });
      return { objects: page, isLast: page.length === keys.length };
    });
  }

  /** Not atomic: each key is a separate call. */
  async remove(keys: readonly string[]): Promise<void> {
    for (const key of keys) checkObjectKey(key);
    for (const key of keys) {
      await this.#bucket.run(this.#machine, { operation: 'remove', key }, () => this.#bucket.change(key, undefined));
    }
  }

  #write(operation: 'create' | 'put', key: string, pieces: readonly Uint8Array[]): Promise<'created' | 'exists'> {
    checkObjectKey(key);
    const content = new Uint8Array(Buffer.concat(pieces));
    const written = this.#bucket.run(this.#machine, { operation, key, content }, (objects) => {
      if (operation === 'create' && objects.has(key)) return 'exists';
      if (!this.#bucket.swallows(key)) this.#bucket.store(key, content);
      return 'created';
    });
    return written.finally(() => {
      assert(Buffer.concat(pieces).equals(content), `The content of ${key} was changed before its write had settled`);
    });
  }
}
