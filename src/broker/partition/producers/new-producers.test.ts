import { beforeEach, describe, expect, it } from 'vitest';
import { NewProducers } from './new-producers.ts';
import { ProducerStates } from './producer-states.ts';

const MINUTE_MS = 60_000;
let nowMs: number;
let states: ProducerStates;
let producers: NewProducers;

beforeEach(() => {
  nowMs = 0;
  states = new ProducerStates();
  producers = new NewProducers(() => states, { monotonicMs: () => nowMs, wallMs: () => nowMs });
});

const batch = (baseSequence: number, producerEpoch = 0, producerId = 4) => ({
  producerId,
  producerEpoch,
  baseSequence,
  lastOffsetDelta: 0,
});
const judge = (...given: Parameters<typeof batch>) => {
  producers.arrived(batch(...given));
  return producers.firstBatchDecision(batch(...given));
};

describe('NewProducers', () => {
  it('lets a producer resume at its earliest batch once the first leader has settled', () => {
    producers.leadershipBegan(true);
    expect(judge(7)).toBe('waits');
    nowMs = 500;
    expect([judge(8), judge(7), judge(8)]).toEqual(['proceeds', 'resumes', 'proceeds']);
    expect(judge(5)).toBe('resumes');
    expect(judge(7)).toBe('proceeds');
  });

  it('lets a producer resume under a later leader only after the client request timeout', () => {
    producers.leadershipBegan(false);
    expect(judge(7)).toBe('waits');
    nowMs = MINUTE_MS - 1;
    expect([judge(7), judge(8)]).toEqual(['waits', 'waits']);
    nowMs = MINUTE_MS;
    expect([judge(8), judge(7)]).toEqual(['proceeds', 'resumes']);
    // A leader change restarts the wait.
    producers.leadershipBegan(false);
    expect(judge(7)).toBe('waits');
  });

  it('does not delay a producer that is known or starts at sequence 0', () => {
    producers.leadershipBegan(false);
    expect([judge(0), judge(1)]).toEqual(['proceeds', 'proceeds']);
    states.didAppend(batch(0, 0, 9), 0, -1, 1);
    expect(judge(5, 0, 9)).toBe('proceeds');
  });

  describe('with an id below that of an expired producer', () => {
    beforeEach(() => {
      states.didAppend(batch(0, 0, 9), 0, -1, 1);
      states.expire(2, 0, 2);
      producers.leadershipBegan(false);
    });

    it('waits under a new leader for a batch that may be in flight', () => {
      expect([judge(1), judge(0), judge(1)]).toEqual(['waits', 'proceeds', 'proceeds']);
      expect(judge(5, 0, 9)).toBe('waits');
      nowMs = MINUTE_MS;
      expect([judge(6, 0, 9), judge(5, 0, 9), judge(6, 0, 9)]).toEqual(['waits', 'proceeds', 'proceeds']);
    });

    it('does not let a transaction wait until it times out', () => {
      producers.arrived(batch(5));
      expect(producers.firstBatchDecision(batch(5), true)).toBe('proceeds');
    });

    it('proceeds at once under a leader that every client knows', () => {
      nowMs = 6 * MINUTE_MS;
      expect([judge(5, 0, 9), judge(6, 0, 9)]).toEqual(['proceeds', 'proceeds']);
    });

    it('holds later batches back while the earliest was rejected or has failed', () => {
      producers.arrived(batch(0));
      expect([judge(1), judge(0), judge(1)]).toEqual(['waits', 'proceeds', 'proceeds']);
      producers.failed(batch(0));
      expect([judge(2), judge(0), judge(1)]).toEqual(['waits', 'proceeds', 'proceeds']);
    });
  });

  it('requires a retry of a batch that arrived before the leadership began', () => {
    producers.arrived(batch(7));
    producers.leadershipBegan(true);
    nowMs = 1_000;
    expect(producers.firstBatchDecision(batch(7))).toBe('waits');
    expect(judge(7)).toBe('resumes');
  });

  it('starts over for a new epoch, and after the client abandons a sequence', () => {
    producers.leadershipBegan(true);
    nowMs = 1_000;
    expect([judge(7), judge(9)]).toEqual(['resumes', 'proceeds']);
    expect(judge(9, 1)).toBe('resumes');
    nowMs += MINUTE_MS + 1;
    expect(judge(11, 1)).toBe('resumes');
  });

  it('orders sequences correctly when they wrap around', () => {
    producers.leadershipBegan(true);
    nowMs = 1_000;
    const last = 2 ** 31 - 1;
    expect([judge(3), judge(last), judge(3)]).toEqual(['resumes', 'resumes', 'proceeds']);
  });

  it('tracks a bounded number of producers', () => {
    producers.leadershipBegan(false);
    for (let producerId = 0; producerId < 3_000; producerId++) judge(7, 0, producerId);
    nowMs = MINUTE_MS;
    expect([judge(7, 0, 1_000), judge(7, 0, 2_999)]).toEqual(['waits', 'resumes']);
  });
});
