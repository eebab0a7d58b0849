import { describe, expect, it } from 'vitest';
import { SimulatedTime } from '../../test/simulation/simulated-clock.ts';
import { metadataApi } from '../kafka-protocol/messages/metadata.ts';
import type { Socket, SocketHandlers } from '../std/network.ts';
import { KafkaClient } from './kafka-client.ts';

/** Accepts all writes and never responds. */
class SilentSocket implements Socket {
  readonly remoteAddress = 'broker';
  handlers: SocketHandlers = { data() {}, closed() {} };
  isDestroyed = false;
  write(): void {}
  pause(): void {}
  resume(): void {}
  end(): void {}
  destroy(): void {
    this.isDestroyed = true;
  }
}

describe('KafkaClient', () => {
  it('rejects in-flight requests when closed, and opens no more connections', async () => {
    const time = new SimulatedTime();
    const sockets: SilentSocket[] = [];
    const connect = async () => {
      const socket = new SilentSocket();
      sockets.push(socket);
      // The second socket is still connecting when the client is closed.
      if (sockets.length === 2) await new Promise<void>((resolve) => time.after(1_000, resolve));
      return socket;
    };
    const bootstrap = ['a', 'b'].map((host) => ({ host, port: 9092 }));
    const client = new KafkaClient({ bootstrap, connect, timers: time, clock: time, clientId: 'c', timeoutMs: 30_000 });
    const question = { api: metadataApi, body: { topics: [] } };
    const asked = client.ask(question).catch((error: Error) => error.message);
    await time.runFor(3_500);
    client.close();
    await time.runFor(1_500);
    expect(await asked).toBe('The client is closed');
    await expect(client.ask(question)).rejects.toThrow('The client is closed');
    expect(sockets.map(({ isDestroyed }) => isDestroyed)).toEqual([true, true]);
  });
});
