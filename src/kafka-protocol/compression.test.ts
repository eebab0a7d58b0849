import { createRequire } from 'node:module';
import { gzipSync } from 'node:zlib';
import { compress as zstdCompress, decompress as zstdDecompress } from '@cloudpss/zstd';
import * as fc from 'fast-check';
import { compressFrameSync } from 'lz4-napi';
import { describe, expect, it } from 'vitest';
import { Codec, decompress } from './compression.ts';
import { ExpansionError, ProtocolError } from './protocol-error.ts';
import { zstdOutputBytesMax } from './zstd-frame.ts';

// The encoder that kafkajs' snappy plugin uses.
const plugin = createRequire(import.meta.url).resolve('kafkajs-snappy');
const snappyjs: { compress(input: Uint8Array): Uint8Array } = createRequire(plugin)('snappyjs');

/** The framing of snappy-java around blocks of `blockBytes`. */
function snappyFramed(input: Uint8Array, blockBytes = 100): Buffer {
  const chunks = [Buffer.from('82534e41505059000000000100000001', 'hex')];
  for (let at = 0; at < input.length; at += blockBytes) {
    const block = snappyjs.compress(Uint8Array.from(input.subarray(at, at + blockBytes)));
    const length = Buffer.alloc(4);
    length.writeInt32BE(block.length);
    chunks.push(length, Buffer.from(block));
  }
  return Buffer.concat(chunks);
}

const encoders: readonly (readonly [string, Codec, (input: Uint8Array) => Uint8Array])[] = [
  ['gzip', Codec.gzip, (input) => gzipSync(input)],
  ['raw snappy', Codec.snappy, (input) => snappyjs.compress(Uint8Array.from(input))],
  ['framed snappy', Codec.snappy, (input) => snappyFramed(input)],
  ['lz4', Codec.lz4, (input) => compressFrameSync(Buffer.from(input))],
  [
    'lz4 with checksums',
    Codec.lz4,
    (input) => compressFrameSync(Buffer.from(input), { contentChecksum: true, blockChecksums: true }),
  ],
  ['zstd', Codec.zstd, (input) => zstdCompress(input)],
];

/** Bytes with repetitions at many distances, so that copies of all kinds occur. */
const compressible = fc
  .array(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 80 }), fc.integer({ min: 1, max: 60 })), { maxLength: 40 })
  .map((parts) => Buffer.concat(parts.flatMap(([bytes, times]) => Array.from({ length: times }, () => bytes))));

const ZEROES = new Uint8Array(10_000_000);

describe('decompress()', () => {
  for (const [name, codec, encode] of encoders) {
    it(`decompresses ${name}`, async () => {
      await fc.assert(
        fc.property(compressible, (input) => {
          const output = decompress(codec, encode(input), input.length + 1);
          expect(Buffer.compare(output, input)).toBe(0);
        }),
        { numRuns: 60 },
      );
    });

    it(`decompresses ${name} with several blocks`, () => {
      const input = Buffer.from(Array.from({ length: 60_000 }, (_, at) => `${at * 7919} `).join(''));
      expect(Buffer.compare(decompress(codec, encode(input), input.length), input)).toBe(0);
    });

    it(`rejects a ${name} bomb without allocating its size`, () => {
      const bomb = encode(ZEROES);
      const before = process.memoryUsage().arrayBuffers;
      expect(() => decompress(codec, bomb, 200_000)).toThrow(ProtocolError);
      expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(2_000_000);
    });

    it(`returns bounded output or throws ProtocolError for corrupt ${name}`, async () => {
      await fc.assert(
        fc.property(
          compressible,
          fc.array(fc.record({ at: fc.nat(), byte: fc.integer({ min: 0, max: 255 }) }), { maxLength: 4 }),
          fc.nat(),
          (input, changes, cut) => {
            const damaged = Uint8Array.from(encode(input));
            for (const { at, byte } of changes) damaged[at % damaged.length] = byte;
            const bytes = cut % 3 === 0 ? damaged.subarray(0, cut % damaged.length) : damaged;
            try {
              expect(decompress(codec, bytes, 100_000).length).toBeLessThanOrEqual(100_000);
            } catch (error) {
              if (!(error instanceof ProtocolError)) throw error;
            }
          },
        ),
        { numRuns: 300 },
      );
    });
  }

  it('gives uncompressed records as they are, and refuses an unknown codec', () => {
    const input = Uint8Array.of(1, 2, 3);
    expect(decompress(Codec.none, input, 3)).toBe(input);
    expect(() => decompress(Codec.none, input, 2)).toThrow(ProtocolError);
    expect(() => decompress(7, input, 3)).toThrow('Unknown compression codec 7');
  });

  it('decompresses an lz4 frame with linked blocks', () => {
    // Two blocks: six literals "abcdef"; then a match of 4 bytes six back and the literals "!" twice.
    const header = '04224d18' + '40' + '40' + 'c0';
    const first = '07000000' + '60' + '616263646566';
    const second = '06000000' + '00' + '0600' + '20' + '2121';
    const frame = Buffer.from(`${header}${first}${second}00000000`, 'hex');
    expect(Buffer.from(decompress(Codec.lz4, frame, 100)).toString()).toBe('abcdefabcd!!');
    const independent = Buffer.from(frame);
    independent[4] = 0x60;
    expect(() => decompress(Codec.lz4, independent, 100)).toThrow('a match 6 back');
  });

  it('rejects a snappy length that the input cannot produce', () => {
    expect(() => decompress(Codec.snappy, Buffer.from('ffffffff0f00', 'hex'), 2 ** 32)).toThrow(ProtocolError);
  });
});

// The outcomes are those of Kafka's Java decoders.
describe('concatenated streams', () => {
  const text = (codec: Codec, parts: readonly Uint8Array[], limit = 100): string =>
    Buffer.from(decompress(codec, Buffer.concat(parts), limit)).toString();
  const zstd = (value: string): Uint8Array => zstdCompress(Buffer.from(value));
  const SKIPPABLE = Buffer.from('502a4d1802000000abcd', 'hex');

  for (const [name, codec, encode] of encoders.filter(([name]) => /gzip|framed|zstd/.test(name))) {
    it(`of ${name} are all read, within one limit`, () => {
      const parts = ['', 'ab', '', 'cd', ''].map((value) => encode(Buffer.from(value)));
      expect(text(codec, parts, 4)).toBe('abcd');
      expect(() => text(codec, parts, 3)).toThrow(ExpansionError);
    });
  }

  it('of lz4 end with the first frame', () => {
    const parts = ['ab', 'cd'].map((value) => compressFrameSync(Buffer.from(value)));
    expect(text(Codec.lz4, parts)).toBe('ab');
  });

  it('of zstd may have skippable frames anywhere', () => {
    expect(text(Codec.zstd, [SKIPPABLE, zstd('ab'), SKIPPABLE, zstd('cd'), SKIPPABLE])).toBe('abcd');
    expect(text(Codec.zstd, [SKIPPABLE])).toBe('');
    expect(text(Codec.zstd, [])).toBe('');
  });

  it.each([
    ['a byte', '07'],
    ['zeroes', '0000000000'],
    ['a frame with a corrupt block', '28b52ffd20021d0000ffffff'],
  ])('of zstd are rejected if %s follows a sound frame', (_, hex) => {
    expect(() => text(Codec.zstd, [zstd('ab'), Buffer.from(hex, 'hex')])).toThrow(ProtocolError);
  });
});

describe('zstdOutputBytesMax()', () => {
  it('is what a frame declares', () => {
    expect(zstdOutputBytesMax(zstdCompress(ZEROES))).toBe(ZEROES.length);
  });

  it('counts blocks where nothing is declared', () => {
    // No content size: a repeated byte 1,000 times, then three bytes as they are.
    const frame = Buffer.from(`28b52ffd0058${'421f00'}78${'190000'}616263`, 'hex');
    expect(zstdOutputBytesMax(frame)).toBe(1003);
    expect(decompress(Codec.zstd, frame, 1003).length).toBe(1003);
    expect(() => decompress(Codec.zstd, frame, 1002)).toThrow('the limit is 1002');
  });

  it('rejects a declared size that the blocks cannot produce', () => {
    const frame = Buffer.from(`28b52ffda0${'00000040'}${'190000'}616263`, 'hex');
    expect(() => zstdOutputBytesMax(frame)).toThrow('1073741824 bytes declared, 3 possible');
  });
});

describe('zstd', () => {
  it('reads corrupt blocks like the library of earlier releases, so that a mixed cluster compacts alike', () => {
    const frame = zstdCompress(Buffer.from(Array.from({ length: 500 }, (_, id) => (id ** 5).toString(36)).join()));
    const outcome = (read: () => Uint8Array): string => {
      try {
        return Buffer.from(read()).toString('latin1');
      } catch {
        return 'rejected';
      }
    };
    for (let at = 12; at < frame.length; at++) {
      const corrupt = Buffer.from(frame);
      corrupt[at]! ^= 1 << (at % 8);
      expect(outcome(() => decompress(Codec.zstd, corrupt, 1e6))).toBe(outcome(() => zstdDecompress(corrupt)));
    }
  });

  it('stops early in a frame that declares 1 MiB and holds 250', () => {
    const hex = `28b52ffd803800001000${'02001078'.repeat(1999)}03001078`;
    const frame = Buffer.from(hex, 'hex');
    // A decoder that reaches the last block reports corruption instead.
    expect(() => decompress(Codec.zstd, frame, 2 ** 20)).toThrow(/buffer is too small|larger than/);
    expect(frame.toString('hex')).toBe(hex);
  });

  it('counts tiny frames against the limit, because each needs a decoder', () => {
    const frames = Buffer.concat(new Array(1_000).fill(zstdCompress(Buffer.from('a'))));
    expect(() => decompress(Codec.zstd, frames, 2 ** 20)).toThrow(ExpansionError);
    expect(decompress(Codec.zstd, frames, 2 ** 24).length).toBe(1_000);
  });

  it('reads a frame that is larger than its window', () => {
    // A window of 1 KiB, and three compressed blocks that each repeat a byte 1,000 times.
    const frame = Buffer.from(`28b52ffd8000b80b0000${'240000853e7800'.repeat(2)}250000853e7800`, 'hex');
    expect(Buffer.from(decompress(Codec.zstd, frame, 3000)).toString()).toBe('x'.repeat(3000));
  });
});
