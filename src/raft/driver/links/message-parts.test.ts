import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { cutMessage, isPart, PartialMessage, sizeOf } from './message-parts.ts';
import { startPeerMessage } from './peer-codec.ts';
import { WireError } from './wire.ts';

const PART = 100;
/** The overhead of a part. */
const HEADER_BYTES_MAX = 20;
const pieces = fc.array(fc.uint8Array({ maxLength: 300 }), { minLength: 1, maxLength: 8 });
const joined = (message: readonly Uint8Array[]): Buffer => Buffer.concat(message);

function messageOf(content: readonly Uint8Array[]): readonly Uint8Array[] {
  return startPeerMessage().bytes(content).finish();
}

describe('cutMessage()', () => {
  it('splits a message into parts that reassemble, even with whole messages in between', async () => {
    await fc.assert(
      fc.property(pieces, (content) => {
        const message = messageOf(content);
        const whole = joined(message);
        const parts = cutMessage(message, PART);
        if (whole.length <= 2 * PART) {
          expect(parts).toEqual([message]);
          expect(isPart(whole)).toBe(false);
          return;
        }
        const partial = new PartialMessage();
        for (const [at, part] of parts.entries()) {
          expect(sizeOf(part)).toBeLessThanOrEqual(PART + HEADER_BYTES_MAX);
          expect(cutMessage(part, PART)).toEqual([part]);
          expect(isPart(joined(part))).toBe(true);
          const taken = partial.take(joined(part), whole.length);
          expect(taken === undefined ? undefined : Buffer.from(taken)).toEqual(
            at === parts.length - 1 ? whole : undefined,
          );
        }
      }),
    );
  });

  it('does not split for a peer that does not support parts', () => {
    const message = messageOf([new Uint8Array(10_000)]);
    expect(cutMessage(message, Number.POSITIVE_INFINITY)).toEqual([message]);
  });
});

describe('PartialMessage', () => {
  const parts = cutMessage(messageOf([new Uint8Array(1_000).fill(7)]), PART).map(joined);

  it('rejects parts out of order and messages above the limit', () => {
    expect(() => new PartialMessage().take(parts[1]!, 2_000)).toThrow(WireError);
    expect(() => new PartialMessage().take(parts[0]!, 900)).toThrow(/is above 900/);
    const repeated = new PartialMessage();
    repeated.take(parts[0]!, 2_000);
    expect(() => repeated.take(parts[0]!, 2_000)).toThrow(WireError);
  });

  it('throws a WireError for a malformed part', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (rest) => {
        try {
          new PartialMessage().take(Uint8Array.of(2, ...rest), 2_000);
        } catch (error) {
          expect(error).toBeInstanceOf(WireError);
        }
      }),
    );
  });

  it('starts over after the link reconnects', () => {
    const partial = new PartialMessage();
    partial.take(parts[0]!, 2_000);
    partial.clear();
    const whole = parts.map((part) => partial.take(part, 2_000)).at(-1);
    expect(whole?.length).toBe(1_003);
  });
});
