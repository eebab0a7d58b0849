import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { FrameParser } from '../../kafka-protocol/framing.ts';
import type { Socket } from '../../std/network.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import { NodeNetwork } from './node-network.ts';

/** Both ends of a connection; `accept` sets the handlers of the listener's end. */
async function connected(accept: (socket: Socket) => void) {
  // Reading in place is part of the tuning.
  vi.stubEnv('FLOTILLA_NO_TUNING', '');
  onTestFinished(() => void vi.unstubAllEnvs());
  let didAccept: (socket: Socket) => void;
  const accepted = new Promise<Socket>((resolve) => {
    didAccept = resolve;
  });
  const listener = await new NodeNetwork().listen({ host: '127.0.0.1', port: 0 }, (socket) => {
    accept(socket);
    didAccept(socket);
  });
  const client = connect(listener.port, '127.0.0.1');
  onTestFinished(async () => {
    client.destroy();
    await listener.close();
  });
  return { client, socket: await accepted };
}

it('reads large frames in place, and does not overwrite emitted ones', async () => {
  const random = new SeededRandom(1);
  const bodies = [10, 900_000, 0, 70_000, 3_000_000, 5_000, 200].map((size) => Buffer.from(random.bytes(size)));
  const parser = new FrameParser();
  const frames: Uint8Array[] = [];
  let inPlaceBytes = 0;
  const { client } = await connected((socket) => {
    socket.handlers = {
      get space() {
        return parser.space;
      },
      data(chunk) {
        if (chunk.buffer === parser.space?.buffer) inPlaceBytes += chunk.length;
        parser.push(chunk, (frame) => frames.push(frame));
      },
      closed() {},
    };
  });
  for (const body of bodies) {
    const size = Buffer.alloc(4);
    size.writeInt32BE(body.length);
    client.write(Buffer.concat([size, body]));
  }
  await once(client.end().resume(), 'close');
  expect(frames.map((frame, index) => bodies[index]!.equals(frame))).toEqual(bodies.map(() => true));
  expect(inPlaceBytes).toBeGreaterThan(3_000_000);
});

it('notices that the client of a paused socket has left', async () => {
  let closings = 0;
  const { client, socket } = await connected((accepted) => {
    accepted.handlers = { data() {}, closed: () => closings++ };
  });
  socket.pause();
  client.destroy();
  await expect.poll(() => closings).toBe(1);
});

it('takes one more chunk while it is paused, and the rest afterwards', async () => {
  const sizes: number[] = [];
  const { client, socket } = await connected((accepted) => {
    accepted.handlers = { data: (chunk) => sizes.push(chunk.length), closed() {} };
    accepted.pause();
  });
  client.write(Buffer.alloc(1_000_000));
  await expect.poll(() => sizes.length).toBeGreaterThan(0);
  // Give it some event loop turns in which it could keep reading.
  socket.write([Buffer.from('turn')], () => {});
  await once(client, 'data');
  expect(sizes).toHaveLength(1);
  socket.resume();
  await expect.poll(() => sizes.reduce((sum, size) => sum + size)).toBe(1_000_000);
});
