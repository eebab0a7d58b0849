import { describe, expect, it } from 'vitest';
import { THREAD_POOL_SIZE, ThreadPoolGate } from './thread-pool-gate.ts';

describe('ThreadPoolGate', () => {
  it('starts WAL operations at once and reserves two threads for them', () => {
    const gate = new ThreadPoolGate(4);
    const ends: (() => void)[] = [];
    for (let operation = 0; operation < 5; operation++) gate.enter('bulk', (ended) => ends.push(ended));
    expect([ends.length, gate.queued]).toEqual([2, 3]);
    let walStarted = false;
    gate.enter('wal', () => {
      walStarted = true;
    });
    expect(walStarted).toBe(true);
  });

  it('starts queued operations in order, one per completion', () => {
    const gate = new ThreadPoolGate(3);
    const started: number[] = [];
    const ends: (() => void)[] = [];
    for (let operation = 0; operation < 3; operation++) {
      gate.enter('bulk', (ended) => {
        started.push(operation);
        ends.push(ended);
      });
    }
    expect(started).toEqual([0]);
    ends.shift()!();
    expect(started).toEqual([0, 1]);
    ends.shift()!();
    ends.shift()!();
    expect([started, gate.queued]).toEqual([[0, 1, 2], 0]);
  });

  it('reserves threads of a large pool for DNS lookups', () => {
    const gate = new ThreadPoolGate(THREAD_POOL_SIZE);
    let started = 0;
    for (let operation = 0; operation < THREAD_POOL_SIZE; operation++) gate.enter('bulk', () => started++);
    expect(THREAD_POOL_SIZE - started).toBe(6);
  });
});
