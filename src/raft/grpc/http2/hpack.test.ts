import { connect, type OutgoingHttpHeaders } from 'node:http2';
import { Duplex } from 'node:stream';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { encodeSettings, FRAME, PREFACE } from './frame.ts';
import { FrameReader } from './frame-reader.ts';
import { encodeHeaderFields, HpackDecoder } from './hpack.ts';
import { Http2Error } from './http2-error.ts';

/** The header blocks that Node's HTTP/2 makes of requests on one connection. */
async function blocksOf(requests: readonly OutgoingHttpHeaders[]): Promise<Uint8Array[]> {
  const blocks: Uint8Array[] = [];
  const ignore = (): void => {};
  const frames = new FrameReader({
    frame: ({ type }, payload) => {
      if (type === FRAME.headers) blocks.push(payload);
    },
    dataStarts: ignore,
    data: ignore,
    dataEnds: ignore,
  });
  let prefaceBytes = PREFACE.length;
  const socket = new Duplex({
    read: ignore,
    write(chunk: Buffer, _, done) {
      frames.read(chunk.subarray(prefaceBytes));
      prefaceBytes -= Math.min(prefaceBytes, chunk.length);
      done();
    },
  });
  const session = connect('http://peer', { createConnection: () => socket });
  session.on('error', ignore);
  socket.push(encodeSettings([]));
  for (const headers of requests) session.request(headers).on('error', ignore);
  while (blocks.length < requests.length) await new Promise((resolve) => setImmediate(resolve));
  session.destroy();
  return blocks;
}

const name = fc.stringMatching(/^x-[a-z0-9-]{1,12}$/);
const value = fc.stringMatching(/^[!-~]([ -~]{0,60}[!-~])?$/);

describe('header fields', () => {
  it('are read as Node writes them, compressed and with references to earlier blocks', async () => {
    const requests = fc.array(fc.dictionary(name, value, { maxKeys: 8 }), { minLength: 1, maxLength: 5 });
    await fc.assert(
      fc.property(requests, fc.boolean(), async (dictionaries, repeated) => {
        const all = repeated ? [...dictionaries, ...dictionaries] : dictionaries;
        const decoder = new HpackDecoder();
        for (const [index, block] of (await blocksOf(all)).entries()) {
          const { ':path': path, ':method': method, ...others } = Object.fromEntries(decoder.decode(block));
          expect([method, path]).toEqual(['GET', '/']);
          expect(others).toMatchObject(all[index]!);
        }
      }),
      { numRuns: 40 },
    );
  });

  it('are decoded for all characters and all names of the static table', async () => {
    const characters = [9, ...Array.from({ length: 224 }, (_, i) => i + 32).filter((code) => code !== 127)];
    // Padded with characters that have short codes, so that the value gets compressed.
    const values = characters.map((code) => `eeeeeeeeeeeeeeeeeeeeeeeeeeee${String.fromCharCode(code)}e`);
    const names = 'accept age etag link server user-agent vary via www-authenticate'.split(' ');
    const requests = values.map((text, index) => ({ [names[index % names.length]!]: text }));
    const decoder = new HpackDecoder();
    for (const [index, block] of (await blocksOf(requests)).entries()) {
      expect(Object.fromEntries(decoder.decode(block))).toMatchObject(requests[index]!);
    }
  });

  it('are written so that they can be read', async () => {
    const text = fc.string({
      unit: fc.integer({ min: 32, max: 126 }).map((code) => String.fromCharCode(code)),
      maxLength: 400,
    });
    await fc.assert(
      fc.property(fc.uniqueArray(fc.tuple(name, text), { selector: ([key]) => key }), (fields) => {
        expect([...new HpackDecoder().decode(encodeHeaderFields(fields))]).toEqual(fields);
      }),
    );
  });

  it('are rejected with an Http2Error when malformed or too large', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (block) => {
        try {
          new HpackDecoder().decode(block);
        } catch (error) {
          expect(error).toBeInstanceOf(Http2Error);
        }
      }),
      { numRuns: 1_000 },
    );
    // One field of 4,000 bytes, referred to 1,000 times.
    const large = encodeHeaderFields([['x', 'y'.repeat(3_900)]]);
    large[0] = 0x40;
    const bomb = Buffer.concat([large, Buffer.alloc(1_000, 0x80 | 62)]);
    expect(() => new HpackDecoder().decode(bomb)).toThrow('too many header fields');
  });
});
