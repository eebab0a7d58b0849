import { describe, expect, it } from 'vitest';
import { SimulatedTime } from '../../test/simulation/simulated-clock.ts';
import { encodeResponse } from '../kafka-protocol/headers.ts';
import { heartbeatApi } from '../kafka-protocol/messages/heartbeat.ts';
import type { Socket, SocketHandlers } from '../std/network.ts';
import { Connection } from './connection.ts';

const HEARTBEAT = { groupId: 'g', generationId: 1, memberId: 'm', groupInstanceId: null };

class FakeSocket implements Socket {
  readonly remoteAddress = 'broker';
  handlers: SocketHandlers = { data() {}, closed() {} };
  requests = 0;
  isDestroyed = false;
  write(): void {
    this.requests++;
  }
  answer(correlationId: number, errorCode = 0): void {
    const pieces = encodeResponse(heartbeatApi, 4, correlationId, { throttleTimeMs: 0, errorCode });
    this.handlers.data(Buffer.concat(pieces));
  }
  pause(): void {}
  resume(): void {}
  end(): void {}
  destroy(): void {
    this.isDestroyed = true;
  }
}

function open(firstCorrelationId = 0) {
  const time = new SimulatedTime();
  const socket = new FakeSocket();
  const broken: string[] = [];
  const connection = new Connection(socket, {
    timers: time,
    clientId: 'test',
    firstCorrelationId,
    broken: (error) => broken.push(error.message),
  });
  const ask = (timeoutMs?: number): Promise<number | string> =>
    connection.request(heartbeatApi, 4, HEARTBEAT, timeoutMs).then(
      ({ errorCode }) => errorCode,
      (error: Error) => error.message,
    );
  return { time, socket, broken, connection, ask };
}

describe('Connection', () => {
  it('says that a web server is not a broker', async () => {
    const { socket, ask } = open();
    const asked = ask();
    socket.handlers.data(Buffer.from('HTTP/1.1 400 Bad Request\r\n'));
    expect(await asked).toContain('an HTTP port');
  });

  it('wraps its correlation ids', async () => {
    const { socket, ask } = open(2 ** 31 - 1);
    const responses = [ask(), ask()];
    socket.answer(2 ** 31 - 1);
    socket.answer(0);
    expect(await Promise.all(responses)).toEqual([0, 0]);
  });

  it('matches responses to pipelined requests in order', async () => {
    const { socket, ask } = open();
    const answers = [ask(), ask(), ask()];
    expect(socket.requests).toBe(3);
    for (const id of [0, 1, 2]) socket.answer(id, 20 + id);
    expect(await Promise.all(answers)).toEqual([20, 21, 22]);
  });

  it('closes and reports an error on an unexpected correlation id', async () => {
    const { socket, broken, connection, ask } = open();
    const answers = [ask(), ask()];
    socket.answer(1);
    const reason = 'A response has correlation id 1 instead of 0';
    expect(await Promise.all(answers)).toEqual([reason, reason]);
    expect(await ask()).toBe(reason);
    expect([broken, connection.isOpen, socket.isDestroyed]).toEqual([[reason], false, true]);
  });

  it('fails a request whose response cannot be read', async () => {
    const { socket, ask } = open();
    const answer = ask();
    socket.handlers.data(new Uint8Array([0, 0, 0, 5, 0, 0, 0, 0, 0]));
    expect(await answer).toMatch(/./);
  });

  it('can be closed from a response callback without failing that request', () => {
    const { socket, connection } = open();
    const calls: string[] = [];
    const done = (): void => {
      calls.push('done');
      connection.close();
    };
    connection.send(heartbeatApi, 4, HEARTBEAT, done, () => calls.push('failed'));
    socket.answer(0);
    expect(calls).toEqual(['done']);
  });

  it('times out a request, and disconnects from a broker that stays silent', async () => {
    const first = open();
    const inTime = first.ask(500);
    await first.time.runFor(501);
    expect(await inTime).toBe('The request timed out');
    expect(first.socket.isDestroyed).toBe(true);

    const { time, socket, ask } = open();
    const answers = [ask(), ask()];
    await time.runFor(60_000);
    socket.answer(0);
    await time.runFor(100_000);
    expect(socket.isDestroyed).toBe(false);
    await time.runFor(90_000);
    expect(await Promise.all(answers)).toEqual([0, 'The broker has a pending request and sent nothing for 90 s']);
  });
});
