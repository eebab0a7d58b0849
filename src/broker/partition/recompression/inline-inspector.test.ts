import { describe, expect, it } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { batchOf } from '../../../../test/simulation/stories/configs/codec-batches.ts';
import { misnumberedBatch } from '../../../../test/support/misnumbered-batch.ts';
import { Codec } from '../../../kafka-protocol/compression.ts';
import { InlineInspector } from './inline-inspector.ts';
import { validateBatch } from './recompress-batch.ts';

const limits = {
  produceVersion: 9,
  batchBytesMax: 2 ** 20,
  decompressedBytesMax: 2 ** 20,
  logAppendTime: false,
  validatesCompressed: true,
};

describe.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)('%s', (name) => {
  const codec = Codec[name];

  it.each([10, 300_000])('leaves a faulty batch of %i bytes to the thread, which rejects it', (bytes) => {
    const batch = misnumberedBatch(codec, bytes);
    const inspector = new InlineInspector(new SimulatedTime());
    expect(inspector.inspect(batch, limits)).toBeUndefined();
    expect(validateBatch(batch, { limits }).result).toMatchObject({ message: 'Record 0 has offset delta 50' });
    expect(inspector.inspect(batch, { ...limits, validatesCompressed: false })?.kind).toBe('accepted');
  });

  it('accepts a batch that is too large to validate, unless the topic needs its records', () => {
    const batch = misnumberedBatch(codec, 2 ** 21);
    expect(validateBatch(batch, { limits }).result.kind).toBe('valid');
    expect(validateBatch(batch, { limits: { ...limits, needsKeys: true } }).result.kind).toBe('refused');
  });

  it('limits the work in one turn of the event loop', async () => {
    const time = new SimulatedTime();
    const inspector = new InlineInspector(time);
    const batch = batchOf(1, codec, {}, 20_000);
    const kinds = Array.from({ length: 100 }, () => inspector.inspect(batch, limits)?.kind);
    expect([kinds[0], kinds.at(-1)]).toEqual(['accepted', undefined]);
    expect(inspector.inspect(batchOf(1, Codec.none), limits)?.kind).toBe('accepted');
    await time.runFor(1);
    expect(inspector.inspect(batch, limits)?.kind).toBe('accepted');
  });
});
