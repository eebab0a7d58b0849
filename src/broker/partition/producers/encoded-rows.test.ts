import { expect, it } from 'vitest';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { decodeProducers, encodeProducers } from '../partition-checkpoint.ts';
import { ProducerStates } from './producer-states.ts';

function encodedAfter(steps: number, checkpointEvery: number): string {
  const random = new SeededRandom(steps);
  let states = new ProducerStates();
  for (let step = 1; step <= steps; step++) {
    const identity = { producerId: random.below(2_000) * 2 ** 22, producerEpoch: random.below(2) };
    const content = random.chance(0.3) ? { digest: step, mayRewind: false } : undefined;
    const timeMs = random.chance(0.1) ? -1 : step;
    if (random.chance(0.01)) states.expire(step - 1_500, 0, step);
    else if (random.chance(0.02)) states.evict(step - 1_400, 0, step);
    else if (random.chance(0.1)) states.noteTransaction(identity, { offset: step, timeMs }, {});
    else states.didAppend({ ...identity, baseSequence: step, lastOffsetDelta: 0, content }, step, -1, timeMs);
    if (step % checkpointEvery === 0) encodeProducers(states);
    if (step === 900) states = decodeProducers(encodeProducers(states));
  }
  return Buffer.from(encodeProducers(states)).toString('hex');
}

it.each([31, 100, 2_600])('gives the same bytes with a checkpoint every %i commands as without any', (every) => {
  for (const steps of [1_000, 5_000]) expect(encodedAfter(steps, every)).toBe(encodedAfter(steps, steps + 1));
});
