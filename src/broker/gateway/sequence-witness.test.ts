import { describe, expect, it } from 'vitest';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import { digestOf } from '../partition/batch-content.ts';
import { SequenceWitness } from './sequence-witness.ts';

const batchAt = (baseSequence: number, timestamp: number, producerEpoch = 0) =>
  encodeRecordBatch([{ timestamp, value: Buffer.from('tick') }], { producerId: 1, producerEpoch, baseSequence });
const PLAIN = { digest: digestOf(batchAt(0, 0)), mayRewind: false };

function afterBatchFive() {
  const witness = new SequenceWitness();
  const random = new SeededRandom(1);
  const see = (batch: Uint8Array, nowMs = 0) => witness.contentOf(batch, nowMs, random);
  expect(see(batchAt(5, 1_000))).toEqual(PLAIN);
  return { witness, see };
}

describe('the same sequence and bytes on one connection', () => {
  it('are a new send if they immediately follow an acknowledgement', () => {
    const { witness, see } = afterBatchFive();
    witness.acknowledged();
    expect(see(batchAt(5, 1_020)).digest).not.toBe(PLAIN.digest);
  });

  it('are a retry if the request failed in any partition', () => {
    expect(afterBatchFive().see(batchAt(5, 1_300))).toEqual(PLAIN);
  });

  it.each([
    ['after a request timeout', 31_000],
    ["with the application's own timestamp", 1_000],
  ])('are a retry %s, although a response was sent', (_, timestamp) => {
    const { witness, see } = afterBatchFive();
    witness.acknowledged();
    expect(see(batchAt(5, timestamp))).toEqual(PLAIN);
  });
});

describe('a sequence rewind', () => {
  it('is confirmed when it happens on one connection, within one epoch', () => {
    expect(afterBatchFive().see(batchAt(2, 1_001)).mayRewind).toBe(true);
    expect(afterBatchFive().see(batchAt(2, 1_001, 1))).toEqual(PLAIN);
  });

  it('is confirmed by a retry after the challenge, but not by one already in transit', () => {
    const { witness, see } = afterBatchFive();
    witness.challenged(50);
    expect(see(batchAt(5, 31_000), 52)).toEqual(PLAIN);
    expect(see(batchAt(5, 62_000), 350)).toEqual({ ...PLAIN, mayRewind: true });
    expect(see(batchAt(6, 62_001), 360)).toEqual(PLAIN);
  });
});
