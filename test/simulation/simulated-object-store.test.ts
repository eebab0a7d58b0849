import { describe, expect, it } from 'vitest';
import { itKeepsTheObjectStoreContract } from '../contracts/object-store-contract.ts';
import { SimulatedTime } from './simulated-clock.ts';
import { type BucketFaults, LATE_MS, SimulatedBucket } from './simulated-object-store.ts';

const A = Uint8Array.of(1);
const B = Uint8Array.of(2);

function setUp(faults: Partial<BucketFaults> = {}, seed = 1) {
  const time = new SimulatedTime();
  const bucket = new SimulatedBucket(time, { seed });
  Object.assign(bucket.faults, faults);
  return { time, bucket, store: bucket.connect() };
}
const failure = (kind: string) => expect.objectContaining({ name: 'ObjectStoreError', kind });

describe('SimulatedBucket', () => {
  itKeepsTheObjectStoreContract(async () => {
    const { time, store } = setUp();
    return { store, settle: (promise) => time.settle(promise) };
  });

  it('loses the responses to successful writes', async () => {
    const { time, bucket, store } = setUp({ lostAnswers: 1 });
    await expect(time.settle(store.create('a', [A]))).rejects.toEqual(failure('unavailable'));
    expect(bucket.contentOf('a')).toEqual(A);
    bucket.faults.lostAnswers = 0;
    expect(await time.settle(store.create('a', [B]))).toBe('exists');
  });

  it('fails writes, which take effect later or never', async () => {
    const { time, bucket, store } = setUp({ failedWrites: 1 });
    await expect(time.settle(store.create('a', [A]))).rejects.toEqual(failure('unavailable'));
    await time.runFor(LATE_MS);
    expect(bucket.keys()).toEqual([]);
    Object.assign(bucket.faults, { failedWrites: 0, lateWrites: 1 });
    await expect(time.settle(store.create('a', [A]))).rejects.toEqual(failure('unavailable'));
    expect(bucket.keys()).toEqual([]);
    await time.runFor(LATE_MS);
    expect(bucket.keys()).toEqual(['a']);
  });

  it('fails all calls while it is unavailable or denies access', async () => {
    const { time, bucket, store } = setUp({ unavailable: true });
    await expect(time.settle(store.list(''))).rejects.toEqual(failure('unavailable'));
    Object.assign(bucket.faults, { unavailable: false, denied: true });
    await expect(time.settle(store.read('a'))).rejects.toEqual(failure('denied'));
    Object.assign(bucket.faults, { denied: false, slowness: 1000 });
    const before = time.now;
    expect(await time.settle(store.read('a'))).toBeUndefined();
    expect(time.now - before).toBeGreaterThan(5000);
  });

  it('keeps its content when a process dies, and settles none of its calls', async () => {
    const { time, bucket } = setUp();
    const machine = time.machine();
    const dying = bucket.connect(machine);
    await time.settle(dying.create('a', [A]));
    let settled = 0;
    const keys = Array.from({ length: 20 }, (_, i) => `b/${i}`);
    for (const key of keys) void dying.create(key, [A]).finally(() => settled++);
    machine.kill();
    await time.drain();
    expect(settled).toBe(0);
    expect(bucket.keys().length).toBeGreaterThan(1);
    expect(bucket.keys().length).toBeLessThan(21);
    expect(await time.settle(bucket.connect().read('a'))).toEqual(A);
  });

  it('notices content that changes during its write', async () => {
    const { time, store } = setUp();
    const content = Uint8Array.of(1, 2, 3);
    const written = store.put('a', [content]);
    content[0] = 9;
    await expect(time.settle(written)).rejects.toThrow('The content of a was changed');
  });

  it('repeats a run of the same seed', async () => {
    const run = async (seed: number) => {
      const { time, bucket, store } = setUp({ lostAnswers: 0.3, lateWrites: 0.3 }, seed);
      await time.settle(Promise.allSettled(Array.from({ length: 30 }, (_, i) => store.put(`${i % 7}`, [A, B]))));
      return [time.now, bucket.hash];
    };
    expect(await run(5)).toEqual(await run(5));
    expect(await run(5)).not.toEqual(await run(6));
  });
});
