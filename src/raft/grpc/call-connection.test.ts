import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Timers } from '../../std/environment.ts';
import type { ChannelStream } from './channel-stream.ts';
import { PREFACE } from './http2/frame.ts';
import { GrpcCall, LEAN_OPENING } from './http2/grpc-call.ts';
import { PeerEndpoint } from './peer-endpoint.ts';
import { LINK_PATH } from './peer-service.ts';

class ManualTimers implements Timers {
  #nowMs = 0;
  readonly #waiting = new Set<{ readonly atMs: number; readonly callback: () => void }>();

  after(delayMs: number, callback: () => void) {
    const timer = { atMs: this.#nowMs + delayMs, callback };
    this.#waiting.add(timer);
    return { cancel: () => void this.#waiting.delete(timer) };
  }

  soon(callback: () => void): void {
    setImmediate(callback);
  }

  pass(durationMs: number): void {
    this.#nowMs += durationMs;
    for (const timer of this.#waiting) {
      if (timer.atMs <= this.#nowMs && this.#waiting.delete(timer)) timer.callback();
    }
  }
}

const until = async (condition: () => boolean): Promise<void> => {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 1));
};

describe('CallConnection', () => {
  const timers = new ManualTimers();
  let served: PeerEndpoint;
  let port: number;
  let accepted: ChannelStream[];
  beforeEach(async () => {
    served = new PeerEndpoint({}, timers);
    accepted = [];
    served.onLink = (stream) => accepted.push(stream);
    port = await served.listen({ host: '127.0.0.1', port: 0 });
  });
  afterEach(() => served.close());

  const stranger = async (bytes: Uint8Array): Promise<Socket> => {
    const socket = connect(port, '127.0.0.1');
    socket.on('error', () => {});
    await new Promise<void>((resolve) => socket.once('connect', resolve));
    if (bytes.length > 0) socket.write(bytes);
    return socket;
  };

  it('closes a connection that makes no call within ten seconds', async () => {
    const silent = await stranger(new Uint8Array(0));
    const undecided = await stranger(PREFACE);
    const greeting = await stranger(LEAN_OPENING);
    await new Promise((resolve) => greeting.once('data', resolve));
    silent.resume();
    undecided.resume();
    const closed = Promise.all(
      [silent, undecided, greeting].map((socket) => new Promise((resolve) => socket.once('close', resolve))),
    );
    timers.pass(9_999);
    await new Promise((resolve) => setImmediate(resolve));
    expect([silent.destroyed, undecided.destroyed, greeting.destroyed]).toEqual([false, false, false]);
    timers.pass(1);
    await closed;
  });

  it('keeps an idle call while the peer responds to pings, and closes it otherwise', async () => {
    const socket = await stranger(new Uint8Array(0));
    const output = (pieces: readonly Uint8Array[]): void => void socket.write(Buffer.concat(pieces));
    const peer = new GrpcCall({ output, opened: () => {}, message: () => {}, ended: () => {} }, 0);
    const heard = async (): Promise<void> => {
      const [bytes] = (await once(socket, 'data')) as [Buffer];
      peer.read(bytes);
    };
    peer.call({ path: LINK_PATH, scheme: 'http', authority: 'peer' });
    await heard();
    const reasons: string[] = [];
    for (let minute = 0; minute < 5; minute++) {
      // The ping's response shows that all earlier bytes were read too.
      peer.ping();
      await heard();
      accepted[0]!.onEnd = (reason) => reasons.push(reason);
      timers.pass(10_000);
      await heard();
    }
    expect(reasons).toEqual([]);
    // Before the answer to the last ping is read.
    timers.pass(10_000);
    await new Promise((resolve) => socket.once('close', resolve));
    expect(reasons).toEqual(['The peer stopped responding']);
  });

  it('rejects a large message from an unauthenticated peer', async () => {
    const reasons: string[] = [];
    served.onLink = (stream) => {
      stream.onEnd = (reason) => reasons.push(reason);
    };
    const stream = served.openStream({ host: '127.0.0.1', port }, 1);
    stream.write([new Uint8Array(70_000)]);
    await until(() => stream.ended);
    expect(reasons).toEqual(['The peer sent a message of 70009 bytes, above the limit of 65536']);
  });
});
