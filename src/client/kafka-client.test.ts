import { describe, expect, it } from 'vitest';
import { SimulatedTime } from '../../test/simulation/simulated-clock.ts';
import { metadataApi } from '../kafka-protocol/messages/metadata.ts';
import type { Socket, SocketHandlers } from '../std/network.ts';
import { isFinalError, KafkaClient } from './kafka-client.ts';
import { findLeaders } from './leaders.ts';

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
  it('finds a partition that its first broker has not heard of, and stays with a broker that has', async () => {
    const time = new SimulatedTime();
    const brokers = [1, 2].map((nodeId) => ({ nodeId, host: 'broker', port: nodeId }));
    // Broker 1 knows one partition, and broker 2 two.
    const askOnce = async ({ port }: { port: number }) => {
      const partitions = Array.from({ length: port }, (_, partitionIndex) => ({ partitionIndex, leaderId: 2 }));
      return { brokers, topics: [{ name: 't', errorCode: 0, partitions }] };
    };
    const options = { bootstrap: brokers, timers: time, clock: time, clientId: 'c', timeoutMs: 30_000 };
    const client = new KafkaClient({ ...options, connect: async () => new SilentSocket() });
    Object.assign(client, { askOnce });
    expect(await findLeaders(client, [{ topic: 't', partition: 1 }])).toEqual([brokers[1]]);
    expect((await client.metadata(['t'])).topics[0]!.partitions).toHaveLength(2);
    expect(isFinalError((await findLeaders(client, [{ topic: 't', partition: 2 }]))[0])).toBe(true);
  });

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
