import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import { digestOf } from '../partition/producers/batch-content.ts';
import { SequenceTracker } from './sequence-tracker.ts';

const batchAt = (baseSequence: number, value: string, timestamp = 0, producerEpoch = 0) =>
  encodeRecordBatch([{ timestamp, value: Buffer.from(value) }], { producerId: 1, producerEpoch, baseSequence });
const plain = (value: string) => ({ digest: digestOf(batchAt(0, value)), mayRewind: false });

function newConnection() {
  const tracker = new SequenceTracker(batchAt(0, ''));
  const random = new SeededRandom(1);
  const fail = (sequence: number, value: string, nowMs = 0) =>
    tracker.contentOf(batchAt(sequence, value, nowMs), nowMs, false, random);
  const store: typeof fail = (...batch) => {
    const content = fail(...batch);
    tracker.acknowledged(content);
    return content;
  };
  return { tracker, fail, store };
}

it('a producer that has used only one connection is deduplicated, whenever it retries and whatever it sends', async () => {
  const attempt = fc.record({ afterMs: fc.nat(40_000), isAcknowledged: fc.boolean() });
  const send = fc.record({ value: fc.constantFrom('on', 'off'), attempts: fc.array(attempt, { minLength: 1 }) });
  const property = fc.property(fc.array(send), (sends) => {
    const { fail, store } = newConnection();
    let nowMs = 0;
    for (const [sequence, { value, attempts }] of sends.entries()) {
      for (const { afterMs, isAcknowledged } of attempts) {
        nowMs += afterMs;
        expect((isAcknowledged ? store : fail)(sequence, value, nowMs)).toEqual(plain(value));
      }
    }
  });
  await fc.assert(property, { seed: 1 });
});

describe('after a change of gateway, the same sequence and bytes', () => {
  it.each([0, 20, 31_000, 3_600_000])('are stored again %i ms after their acknowledgement', (nowMs) => {
    const { store } = newConnection();
    expect(store(5, 'tick')).toEqual(plain('tick'));
    expect(store(5, 'tick', nowMs).digest).not.toBe(plain('tick').digest);
  });

  it('are a retry if the request failed in any partition', () => {
    const { fail, store } = newConnection();
    fail(5, 'tick');
    expect(store(5, 'tick')).toEqual(plain('tick'));
  });

  it('are stored again only once, and keep their new digest in a retry', () => {
    const { fail, store } = newConnection();
    store(5, 'five');
    const again = fail(5, 'five');
    expect([store(5, 'five'), store(5, 'five')]).toEqual([again, again]);
    expect([store(6, 'six'), store(6, 'six')]).toEqual([plain('six'), plain('six')]);
  });

  it('are a retry once the requests to the old gateway have ended, unless the producer sends equal batches', () => {
    const isRetry = (value: string) => {
      const { store } = newConnection();
      store(5, 'tick');
      return store(6, value, 200_000).digest === store(6, value, 200_020).digest;
    };
    expect([isRetry('other'), isRetry('tick')]).toEqual([true, false]);
  });
});

it('a rewind on one connection is confirmed, and no batch after it matches an earlier one', () => {
  const { store } = newConnection();
  for (const sequence of [5, 6, 7]) store(sequence, 'tick');
  for (const sequence of [5, 6, 7]) {
    const { digest, mayRewind } = store(sequence, 'tick');
    expect([digest === plain('tick').digest, mayRewind]).toEqual([false, true]);
  }
  expect(store(8, 'tick')).toEqual(plain('tick'));
});

it('the late success of a request that timed out does not count for its retry', () => {
  const { tracker, fail } = newConnection();
  const [first, second] = [fail(5, 'tick'), fail(5, 'tick')];
  expect([tracker.isAwaited(first), tracker.isAwaited(second)]).toEqual([false, true]);
  tracker.acknowledged(first);
  expect(fail(5, 'tick')).toEqual(plain('tick'));
});

it('a new epoch is another producer', () => {
  const { tracker } = newConnection();
  expect([0, 1].map((epoch) => tracker.isProducerOf(batchAt(2, '', 0, epoch)))).toEqual([true, false]);
});
