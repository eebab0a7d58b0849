import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  encodeFrame,
  encodeFrameHeader,
  encodeSettings,
  encodeWindowUpdate,
  FLAG,
  FRAME,
  PREFACE,
  uint32,
} from './frame.ts';
import { FrameReader } from './frame-reader.ts';
import { GrpcCall } from './grpc-call.ts';
import { type CallStatus, STATUS } from './grpc-status.ts';
import { encodeHeaderFields } from './hpack.ts';

const TARGET = { path: '/service/method', scheme: 'http', authority: 'peer:1' } as const;
const MESSAGE_BYTES_MAX = 2 ** 20;

/** One end of a call, with its undelivered output. */
class End {
  readonly messages: Buffer[] = [];
  readonly ends: CallStatus[] = [];
  path: string | undefined;
  written = 0;
  #output: Buffer = Buffer.alloc(0);
  readonly call = new GrpcCall(
    {
      output: (pieces, written) => {
        this.#output = Buffer.concat([this.#output, ...pieces]);
        written?.();
      },
      opened: (path) => {
        this.path = path;
      },
      message: (message) => this.messages.push(message),
      ended: (status) => this.ends.push(status),
    },
    MESSAGE_BYTES_MAX,
  );

  get outputBytes(): number {
    return this.#output.length;
  }

  take(length = this.#output.length): Buffer {
    const bytes = this.#output.subarray(0, length);
    this.#output = this.#output.subarray(length);
    return bytes;
  }

  send(message: Uint8Array, pieces = 1): void {
    const length = Math.ceil(message.length / pieces);
    const cut = Array.from({ length: pieces }, (_, i) => message.subarray(i * length, (i + 1) * length));
    this.call.send(cut, () => this.written++);
  }
}

/** Like a socket, writes directly into the destination when one is offered. */
function receive(end: End, bytes: Buffer): void {
  while (bytes.length > 0) {
    const space = end.call.space;
    const length = Math.min(space?.length ?? bytes.length, bytes.length);
    if (space === undefined) end.call.read(bytes.subarray(0, length));
    else {
      bytes.copy(space, 0, 0, length);
      end.call.filled(length);
    }
    bytes = bytes.subarray(length);
  }
}

function connected(): { client: End; server: End } {
  const [client, server] = [new End(), new End()];
  client.call.call(TARGET);
  return { client, server };
}

/** Delivers all output in chunks, cycling through `lengths`. */
function exchange(a: End, b: End, lengths: readonly number[] = [2 ** 30]): void {
  for (let turn = 0; a.outputBytes + b.outputBytes > 0; turn++) {
    const length = lengths[turn % lengths.length]!;
    receive(b, a.take(length));
    receive(a, b.take(length));
  }
}

const message = (length: number, seed: number): Buffer => Buffer.alloc(length, `${seed}-${length}.`);
const lengths = fc.oneof(
  { weight: 4, arbitrary: fc.nat(300) },
  { weight: 2, arbitrary: fc.nat(70_000) },
  { weight: 1, arbitrary: fc.nat(400_000) },
);
const chunkLengths = fc.array(fc.oneof(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 1, max: 200_000 })), {
  minLength: 1,
  maxLength: 8,
});

describe('GrpcCall', () => {
  it('carries all messages both ways, in order and once, however the bytes are cut', async () => {
    await fc.assert(
      fc.property(
        fc.array(lengths, { maxLength: 8 }),
        fc.integer({ min: 1, max: 5 }),
        chunkLengths,
        (sizes, pieces, cuts) => {
          // In steps of single bytes, megabytes take too long.
          const step = cuts.some((length) => length > 1_000) ? cuts : [...cuts, 10_000];
          const { client, server } = connected();
          const messages = sizes.map(message);
          for (const each of messages) client.send(each, pieces);
          exchange(client, server, step);
          for (const each of messages) server.send(each, pieces);
          exchange(client, server, step);
          expect(server.path).toBe(TARGET.path);
          for (const end of [client, server]) {
            expect(end.messages.length).toBe(messages.length);
            expect(end.messages.every((received, i) => received.equals(messages[i]!))).toBe(true);
            expect(end.written).toBe(messages.length);
            expect(end.ends).toEqual([]);
          }
        },
      ),
      { numRuns: 60 },
    );
  });

  it('sends a message to another lean endpoint in one frame, without copying', () => {
    const outputs: (readonly Uint8Array[])[] = [];
    const call = new GrpcCall(
      { output: (output) => outputs.push(output), opened: () => {}, message: () => {}, ended: () => {} },
      MESSAGE_BYTES_MAX,
    );
    call.call(TARGET);
    const { client, server } = connected();
    server.call.read(client.take());
    call.read(server.take());
    outputs.length = 0;
    const pieces = [Buffer.alloc(300_000, 1), Buffer.alloc(300_000, 2)];
    call.send(pieces);
    expect(outputs).toHaveLength(1);
    const [header, prefix, ...rest] = outputs[0]!;
    expect([header!.length, prefix!.length]).toEqual([9, 5]);
    expect(rest.every((piece, i) => piece === pieces[i])).toBe(true);
  });

  it('uses the default frame and window sizes until the peer announces others', () => {
    const { client } = connected();
    const sent: Buffer[] = [];
    let length = 0;
    const frames = new FrameReader({
      frame: () => {},
      dataStarts: (header) => {
        expect(header.length).toBeLessThanOrEqual(16_384);
        length += header.length;
      },
      data: (bytes) => sent.push(Buffer.from(bytes)),
      dataEnds: () => {},
    });
    const whole = message(300_000, 1);
    client.send(whole, 3);
    client.call.read(encodeSettings([]));
    frames.read(client.take().subarray(PREFACE.length));
    expect(length).toBe(65_535);
    client.call.read(encodeWindowUpdate(0, 1_000_000));
    expect(client.outputBytes).toBe(0);
    client.call.read(encodeWindowUpdate(1, 10));
    frames.read(client.take());
    expect(length).toBe(65_545);
    expect(client.written).toBe(0);
    client.call.read(encodeWindowUpdate(1, 1_000_000));
    frames.read(client.take());
    expect(Buffer.concat(sent).subarray(5).equals(whole)).toBe(true);
    expect(client.written).toBe(1);
  });

  it('stops sending when the peer shrinks the window, until it grows again', () => {
    const { client } = connected();
    client.call.read(encodeSettings([[4, 100]]));
    client.take();
    client.send(message(195, 1));
    client.take();
    client.call.read(encodeSettings([[4, 10]]));
    client.take();
    client.call.read(encodeWindowUpdate(1, 90));
    expect(client.outputBytes).toBe(0);
    client.call.read(encodeWindowUpdate(1, 100));
    expect(client.outputBytes).toBe(100 + 9);
    expect(client.written).toBe(1);
  });

  it('buffers messages while paused, and applies flow control before memory fills up', () => {
    const { client, server } = connected();
    exchange(client, server);
    server.call.pause();
    for (let i = 0; i < 40; i++) client.send(message(MESSAGE_BYTES_MAX, i));
    client.call.end();
    exchange(client, server);
    expect(server.messages).toEqual([]);
    expect(client.written).toBe(15);
    server.call.resume();
    expect(server.messages).toHaveLength(15);
    exchange(client, server);
    expect(server.messages.map((each) => each.toString('latin1', 0, 3))).toEqual(
      Array.from({ length: 40 }, (_, i) => `${i}-10`.slice(0, 3)),
    );
    expect(server.ends).toEqual([{ code: 0, details: 'The peer ended the stream' }]);
  });

  it('reports the end of a call after the buffered messages', () => {
    const { client, server } = connected();
    server.call.pause();
    client.send(message(10, 1));
    client.call.end();
    exchange(client, server);
    expect(server.ends).toEqual([]);
    server.call.resume();
    expect([server.messages.length, server.ends.length]).toEqual([1, 1]);
  });

  it('tells a client how its call ended', () => {
    for (const answers of [0, 1]) {
      const { client, server } = connected();
      exchange(client, server);
      if (answers > 0) server.send(message(5, 1));
      const status = { code: 9, details: 'Größer als 100 %, "zu groß"' };
      server.call.end(status);
      exchange(client, server);
      expect(client.messages).toHaveLength(answers);
      expect(client.ends).toEqual([status]);
    }
  });

  it('answers a ping with its own bytes', () => {
    const { client, server } = connected();
    exchange(client, server);
    server.call.read(encodeFrame(FRAME.ping, Buffer.from('12345678')));
    expect(server.take()).toEqual(encodeFrame(FRAME.ping, Buffer.from('12345678'), { flags: FLAG.ack }));
  });

  it('reads padded and prioritized frames, and header fields in several parts', () => {
    const { client, server } = connected();
    const opening = client.take();
    let fields = Buffer.alloc(0);
    const frames = new FrameReader({
      frame: ({ type }, payload) => {
        if (type === FRAME.headers) fields = Buffer.from(payload);
      },
      dataStarts: () => {},
      data: () => {},
      dataEnds: () => {},
    });
    frames.read(opening.subarray(PREFACE.length));
    const flags = FLAG.padded | FLAG.priority;
    const first = Buffer.concat([Buffer.from([3]), Buffer.alloc(5), fields.subarray(0, 20), Buffer.alloc(3)]);
    const padded = Buffer.concat([Buffer.from([2]), Buffer.from([0, 0, 0, 0, 1, 42]), Buffer.alloc(2)]);
    server.call.read(
      Buffer.concat([
        PREFACE,
        encodeSettings([]),
        encodeFrame(FRAME.headers, first, { flags, streamId: 1 }),
        encodeFrame(FRAME.continuation, fields.subarray(20), { flags: FLAG.endHeaders, streamId: 1 }),
        encodeFrame(FRAME.data, padded, { flags: FLAG.padded, streamId: 1 }),
      ]),
    );
    expect(server.path).toBe(TARGET.path);
    expect(server.messages).toEqual([Buffer.from([42])]);
  });

  it.each([
    ['is too large', [0, 0, 0x10, 0, 1], STATUS.resourceExhausted],
    ['is compressed', [1, 0, 0, 0, 1], STATUS.unimplemented],
  ])('responds with a status to a message that %s', (_, prefix, code) => {
    const { client, server } = connected();
    exchange(client, server);
    server.call.read(encodeFrame(FRAME.data, Buffer.from(prefix), { streamId: 1 }));
    exchange(client, server);
    expect(client.ends.map((status) => status.code)).toEqual([code]);
  });

  describe('as the client of a proxy', () => {
    const GRPC = { ':status': '200', 'content-type': 'application/grpc' };
    const response = (fields: Record<string, string>): Buffer =>
      encodeFrame(FRAME.headers, encodeHeaderFields(Object.entries(fields)), { flags: FLAG.endHeaders, streamId: 1 });
    const data = (payload: Buffer, flags = 0): Buffer => encodeFrame(FRAME.data, payload, { flags, streamId: 1 });
    const receiving = (...frames: Buffer[]): End => {
      const { client } = connected();
      client.call.read(Buffer.concat([encodeSettings([]), ...frames]));
      return client;
    };

    it.each([
      ['400', STATUS.internal],
      ['401', STATUS.unauthenticated],
      ['403', STATUS.permissionDenied],
      ['404', STATUS.unimplemented],
      ['429', STATUS.unavailable],
      ['500', STATUS.unknown],
      ['502', STATUS.unavailable],
      ['503', STATUS.unavailable],
      ['504', STATUS.unavailable],
    ])('maps HTTP %s to a gRPC status, and does not read the body', (httpStatus, code) => {
      const client = receiving(response({ ':status': httpStatus }), data(Buffer.alloc(5)));
      expect(client.ends).toEqual([{ code, details: `The peer responded with HTTP status ${httpStatus}` }]);
      expect(client.messages).toEqual([]);
    });

    it('does not read a web page as messages', () => {
      const client = receiving(response({ ...GRPC, 'content-type': 'text/html' }), data(Buffer.from('<html>')));
      expect(client.ends).toEqual([{ code: STATUS.unknown, details: 'The peer responds with content type text/html' }]);
    });

    it.each([
      [0, STATUS.internal],
      [2, STATUS.internal],
      [7, STATUS.unavailable],
      [8, STATUS.cancelled],
      [11, STATUS.resourceExhausted],
      [12, STATUS.permissionDenied],
    ])('maps a reset with code %i to status %i', (resetCode, code) => {
      expect(receiving(encodeFrame(FRAME.reset, uint32(resetCode), { streamId: 1 })).ends).toMatchObject([{ code }]);
    });

    it('accepts an interim response, 20 KB of headers and a padded frame of 200 KB', () => {
      const padded = Buffer.concat([Buffer.of(2, 0), uint32(200_000), Buffer.alloc(200_000 + 2)]);
      const large = response({ ...GRPC, cookie: 'c'.repeat(20_000) });
      const client = receiving(response({ ':status': '100' }), large, data(padded, FLAG.padded));
      expect(client.ends).toEqual([]);
      expect(client.messages.map(({ length }) => length)).toEqual([200_000]);
    });

    it('ignores the reserved bit of a window update', () => {
      const client = receiving(encodeWindowUpdate(0, 2 ** 31 + 10_000), encodeWindowUpdate(1, 2 ** 31 + 10_000));
      client.send(message(70_000, 1));
      expect([client.ends, client.written]).toEqual([[], 1]);
    });

    it('starts its headers with a table size of 0, which suits every HEADER_TABLE_SIZE', () => {
      const firstBytes: (number | undefined)[] = [];
      const frames = new FrameReader({
        frame: ({ type }, payload) => void (type === FRAME.headers && firstBytes.push(payload[0])),
        dataStarts: () => {},
        data: () => {},
        dataEnds: () => {},
      });
      frames.read(connected().client.take().subarray(PREFACE.length));
      expect(firstBytes).toEqual([0x20]);
    });
  });

  describe('ends the call of a peer', () => {
    const data = (payload: Buffer, streamId = 1): Buffer => encodeFrame(FRAME.data, payload, { streamId });
    const header = (type: number, length: number): Buffer => encodeFrameHeader({ type, length, flags: 0, streamId: 1 });
    const cases: readonly [title: string, bytes: Buffer, reason: RegExp][] = [
      ['that sends a longer message than it may', data(Buffer.from([0, 0, 0x10, 0, 1])), /message of 1048577 bytes/],
      ['that sends a compressed message', data(Buffer.from([1, 0, 0, 0, 1])), /compressed/],
      ['that sends a large frame which is no data', header(FRAME.ping, 20_000), /frame of type 6/],
      ['that sends data of another call', data(Buffer.from([0]), 3), /unknown stream/],
      [
        'that makes a second call',
        encodeFrame(FRAME.headers, Buffer.alloc(0), { flags: FLAG.endHeaders, streamId: 3 }),
        /second call/,
      ],
      [
        'that begins header fields without an end',
        Buffer.concat([
          encodeFrame(FRAME.headers, Buffer.alloc(0), { streamId: 1 }),
          ...Array(999).fill(encodeFrame(FRAME.continuation, Buffer.alloc(0), { streamId: 1 })),
        ]),
        /too many/,
      ],
      ['that resets it', encodeFrame(FRAME.reset, uint32(8), { streamId: 1 }), /reset the stream with code 8/],
      [
        'that pads more than it sends',
        encodeFrame(FRAME.data, Buffer.from([9, 1]), { flags: FLAG.padded, streamId: 1 }),
        /padding/,
      ],
      ['that sends a ping of 3 bytes', encodeFrame(FRAME.ping, Buffer.alloc(3)), /type 6 with 3 bytes/],
      ['that sends settings on a stream', encodeFrame(FRAME.settings, Buffer.alloc(0), { streamId: 1 }), /on a stream/],
      ['that sends a window update of 0', encodeWindowUpdate(1, 0), /update of 0/],
      ['that sends a header frame above the limit', header(FRAME.headers, 200_000), /frame of type 1/],
      ['that takes tiny frames only', encodeSettings([[5, 1]]), /frame size below/],
      ['that offers too much room', encodeWindowUpdate(0, 2 ** 31 - 1), /window above the maximum/],
    ];
    it.each(cases)('%s', (_, bytes, reason) => {
      const { client, server } = connected();
      exchange(client, server);
      server.call.read(bytes);
      expect(server.ends).toHaveLength(1);
      expect(server.ends[0]!.details).toMatch(reason);
      const { length } = server.messages;
      server.call.read(data(Buffer.from([0, 0, 0, 0, 0])));
      expect(server.messages).toHaveLength(length);
    });

    it('that exceeds the flow-control window', () => {
      const { client, server } = connected();
      server.call.pause();
      for (let i = 0; i < 16; i++) client.send(message(MESSAGE_BYTES_MAX, i));
      exchange(client, server);
      expect(server.ends).toEqual([]);
      server.call.read(Buffer.concat([header(FRAME.data, 1)]));
      expect(server.ends[0]!.details).toMatch(/exceeded the flow-control window/);
    });

    it('that does not read its acknowledgements', () => {
      let answers = 0;
      const ends: CallStatus[] = [];
      const output = (): void => void answers++;
      const events = { output, opened: () => {}, message: () => {}, ended: (status: CallStatus) => ends.push(status) };
      const call = new GrpcCall(events, MESSAGE_BYTES_MAX);
      const ping = encodeFrame(FRAME.ping, new Uint8Array(8));
      call.read(Buffer.concat([PREFACE, encodeSettings([]), ...Array(5_000).fill(ping)]));
      expect(ends[0]!.details).toMatch(/not reading its acknowledgements/);
      expect(answers).toBeLessThan(1_010);
    });

    it('that floods a paused call with empty messages', () => {
      const { client, server } = connected();
      exchange(client, server);
      server.call.pause();
      server.call.read(data(Buffer.alloc(400_000)));
      expect(server.ends[0]!.details).toMatch(/too many messages/);
    });

    it('that does not speak HTTP/2, at the first wrong byte', () => {
      const server = new End();
      server.call.read(Buffer.from('PRI * HTTP/1'));
      expect(server.ends.map(({ details }) => details)).toEqual(['The peer does not speak HTTP/2']);
      const { client } = connected();
      client.call.read(Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n'));
      expect(client.ends).toHaveLength(1);
      expect([server.outputBytes, client.messages.length]).toEqual([0, 0]);
    });
  });

  it('never throws on random frames, as client or server', async () => {
    const frames = fc.tuple(fc.nat(10), fc.nat(255), fc.constantFrom(0, 1, 3), fc.uint8Array({ maxLength: 40 }));
    await fc.assert(
      fc.property(fc.array(frames, { maxLength: 10 }), fc.uint8Array({ maxLength: 40 }), (sent, rest) => {
        const { client, server } = connected();
        exchange(client, server);
        const bytes = sent.map(([type, flags, streamId, payload]) => encodeFrame(type, payload, { flags, streamId }));
        for (const end of [client, server]) {
          end.call.read(Buffer.concat([...bytes, rest]));
          expect(end.ends.length).toBeLessThan(2);
        }
      }),
      { numRuns: 500 },
    );
  });
});
