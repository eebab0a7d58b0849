import { beforeEach, expect, it } from 'vitest';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { decodeProducers, encodeProducers } from '../partition-checkpoint.ts';
import { NewProducers } from './new-producers.ts';
import { ProducerStates, type SequencedBatch } from './producer-states.ts';

const NOW_MS = 1_000_000;
const DAY_MS = 86_400_000;
let states: ProducerStates;
let offset: number;
beforeEach(() => {
  [states, offset] = [new ProducerStates(), 0];
});

const batchOf = (producerId: number, baseSequence = 0, timestampMs = NOW_MS): SequencedBatch => ({
  producerId,
  producerEpoch: 0,
  baseSequence,
  lastOffsetDelta: 0,
  timestampMs,
});
const write = (batch: SequencedBatch, number = 0): void => states.didAppend(batch, offset++, -1, NOW_MS, number);
const evict = (beforeMs: number, appliedIndex = 0): void => states.evict(beforeMs, appliedIndex, offset);
const ids = (): number[] => Array.from(states.all(), ({ producerId }) => producerId);
const outcomeOf = (...given: Parameters<ProducerStates['check']>): string | ErrorCode => {
  const verdict = states.check(...given);
  return verdict.kind === 'refused' ? verdict.errorCode : verdict.kind;
};

it('rejects a possible retry, even after a checkpoint, until the producer would have expired', () => {
  evict(0);
  write(batchOf(5));
  evict(NOW_MS + 1);
  states = decodeProducers(encodeProducers(states));
  expect(ids()).toEqual([]);
  expect(outcomeOf(batchOf(5), true)).toBe(ErrorCode.INVALID_TIMESTAMP);
  expect(outcomeOf(batchOf(5, 1, NOW_MS + 1))).toBe(ErrorCode.NOT_ENOUGH_REPLICAS);
  expect(outcomeOf(batchOf(5, 1, NOW_MS + 1), true)).toBe('append');
  expect([outcomeOf(batchOf(6)), outcomeOf(batchOf(5), false, 9)]).toEqual(['append', 'append']);
  expect([states.hasIdle(NOW_MS), states.hasIdle(NOW_MS + 1)]).toEqual([false, true]);
  states.expire(NOW_MS + 1, 0, NOW_MS + DAY_MS);
  expect(outcomeOf(batchOf(5, 1))).toBe('append');
});

it('keeps producers whose retries it could not recognize', () => {
  write(batchOf(1));
  evict(0);
  write(batchOf(2, 0, NOW_MS + 5_000));
  write(batchOf(2, 1));
  write({ ...batchOf(3), content: { digest: 1, mayRewind: false } });
  write(batchOf(4), 7);
  states.noteTransaction({ producerId: 5, producerEpoch: 0 }, { offset, timeMs: NOW_MS }, { endedIndex: 9 });
  write(batchOf(6, 0, Number.MAX_SAFE_INTEGER));
  write(batchOf(7));
  expect(states.evictionTime(5, NOW_MS, 8)).toBeUndefined();
  expect(states.evictionTime(2, NOW_MS + DAY_MS, 8)).toBe(NOW_MS + 5_001);
  evict(NOW_MS + 5_000, 8);
  expect(ids()).toEqual([1, 2, 3, 4, 5, 6]);
  evict(NOW_MS + DAY_MS + 1, 9);
  expect(ids()).toEqual([1, 4]);
});

it('lets no batch overtake one rejected for lack of memory, and lets an evicted producer resume under a long-standing leader', () => {
  let nowMs = 0;
  const newProducers = new NewProducers(() => states, { monotonicMs: () => nowMs, wallMs: () => nowMs });
  newProducers.leadershipBegan(false);
  evict(0);
  write(batchOf(5));
  evict(NOW_MS + 1);
  const comes = (sequence: number, hasRoom: boolean): boolean => {
    newProducers.arrived(batchOf(5, sequence));
    return newProducers.admits(batchOf(5, sequence), hasRoom);
  };
  nowMs = 350_000;
  expect([comes(1, false), comes(2, true), comes(1, true), comes(2, true)]).toEqual([false, false, true, true]);
  expect(newProducers.firstBatchDecision(batchOf(5, 1))).toBe('waits');
  nowMs = 360_000;
  expect([1, 2].map((sequence) => newProducers.firstBatchDecision(batchOf(5, sequence)))).toEqual([
    'resumes',
    'proceeds',
  ]);
});
