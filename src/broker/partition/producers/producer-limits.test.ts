import { expect, it } from 'vitest';
import { UNMETERED_BUDGET } from '../../../../test/support/open-test-partition.ts';
import { logIndex } from '../../../std/brands.ts';
import { ProducerLimits, type ProducerLimitsOptions } from './producer-limits.ts';
import { ProducerStates } from './producer-states.ts';

const MINUTE_MS = 60_000;

it.each([
  ['other', 2, undefined],
  ['kafkajs', 10, { digest: 7, mayRewind: false }],
])('evicts %s producers that wrote before the partition was prepared after %i minutes', (_, minutes, content) => {
  const producers = new ProducerStates();
  for (let producerId = 0; producerId < 200; producerId++) {
    const batch = { producerId, producerEpoch: 0, baseSequence: 0, lastOffsetDelta: 0, content };
    producers.didAppend(batch, producerId, -1, 0);
  }
  let nowMs = 0;
  const proposedMs: number[] = [];
  const propose = (_: unknown, done: () => void) => {
    proposedMs.push(nowMs);
    producers.evict(0, 0, 200);
    done();
  };
  const limits = new ProducerLimits({
    budget: UNMETERED_BUDGET,
    group: { isReady: true, propose } as unknown as ProducerLimitsOptions['group'],
    stateMachine: { producers, appliedIndex: logIndex(0) },
    clock: { monotonicMs: () => nowMs, wallMs: () => nowMs },
    expirationMs: 86_400_000,
    nextTimeMs: () => nowMs,
    ledMs: () => nowMs,
  });
  for (; nowMs <= 10 * MINUTE_MS; nowMs += MINUTE_MS) limits.shrinkTo(100, false);
  expect(proposedMs.slice(0, 2)).toEqual([0, minutes * MINUTE_MS]);
});

it('admits producers until a broker is full, and then rejects those of the heavy client first', () => {
  const producers = new ProducerStates();
  const rejected: unknown[] = [];
  const limits = new ProducerLimits({
    budget: { limit: 500_000, meter: { rejected: (name) => rejected.push(name), evicted: () => undefined } },
    group: { isReady: true, propose: () => undefined } as unknown as ProducerLimitsOptions['group'],
    stateMachine: { producers, appliedIndex: logIndex(0) },
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    expirationMs: 86_400_000,
    nextTimeMs: () => 0,
    ledMs: () => 0,
  });
  const admits = (clientId: string): boolean => limits.hasRoomFor(producers.count, { clientId });
  for (let producerId = 0; producerId < 20_000 && admits('job'); producerId++) {
    producers.didAppend({ producerId, producerEpoch: 0, baseSequence: 0, lastOffsetDelta: 0 }, producerId, -1, 0);
  }
  expect(limits.heaviestClient()).toEqual({ name: 'client job', amount: 20_000 });
  limits.shrinkTo(10_000, true);
  expect([admits('job'), admits('shop')]).toEqual([false, true]);
  limits.shrinkTo(0, true);
  expect([admits('shop'), limits.hasRoomFor(7, { clientId: 'job' })]).toEqual([false, true]);
  expect(rejected).toEqual(['client job', 'client shop']);
});
