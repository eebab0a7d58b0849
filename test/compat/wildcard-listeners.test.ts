/** Every kind of listener on real sockets. The outcomes are those of Java's server sockets, which Kafka uses. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { describe, expect, onTestFinished, test } from 'vitest';
import { NodeHttpServer } from '../../src/node/http/node-http.ts';
import { serveSite } from '../../src/node/http/serve-site.ts';
import { NodeNetwork } from '../../src/node/net/node-network.ts';
import { nodeTimers } from '../../src/node/node-time.ts';
import { PeerEndpoint } from '../../src/raft/grpc/peer-endpoint.ts';

const HAS_IPV6 = Object.values(networkInterfaces()).some((each) => each?.some(({ address }) => address === '::1'));

const LISTENERS: Readonly<Record<string, (host: string) => Promise<{ port: number; close(): unknown }>>> = {
  Kafka: (host) => new NodeNetwork().listen({ host, port: 0 }, (socket) => socket.destroy()),
  HTTP: (host) =>
    new NodeHttpServer().listen({ host, port: 0 }, async ({ clientHost }) => ({
      status: 200,
      contentType: 'text/plain',
      body: clientHost,
    })),
  console: (host) => serveSite(() => new Response(), { host, port: 0 }),
  async Raft(host) {
    const endpoint = new PeerEndpoint({ allowInsecurePeers: true }, nodeTimers);
    return { port: await endpoint.listen({ host, port: 0 }), close: () => endpoint.close() };
  },
};

async function isReached(host: string, port: number): Promise<boolean> {
  const socket = connect(port, host);
  const outcome = await once(socket, 'connect').then(
    () => true,
    () => false,
  );
  socket.destroy();
  return outcome;
}

describe.for(Object.entries(LISTENERS))('the %s listener', ([, listen]) => {
  test.for([
    ['0.0.0.0', HAS_IPV6],
    ['127.0.0.1', false],
  ] as const)('on %s takes IPv4, and IPv6: %s', async ([host, takesIpv6]) => {
    const listener = await listen(host);
    onTestFinished(async () => void (await listener.close()));
    expect(await isReached('127.0.0.1', listener.port)).toBe(true);
    expect(await isReached('::1', listener.port)).toBe(takesIpv6);
  });
});

describe.for(['0.0.0.0', '', ...(HAS_IPV6 ? ['::'] : [])])('on "%s", an IPv4 client has its plain address', (host) => {
  test('at a Kafka listener', async () => {
    const network = new NodeNetwork();
    onTestFinished(() => network.close());
    const addresses: string[] = [];
    const { port } = await network.listen({ host, port: 0 }, (socket) => {
      addresses.push(socket.remoteAddress);
      socket.destroy();
    });
    await once(connect(port, '127.0.0.1').resume(), 'close');
    expect(addresses).toEqual([expect.stringMatching(/^127\.0\.0\.1:\d+$/)]);
  });

  test('at an HTTP listener', async () => {
    const listener = await LISTENERS.HTTP!(host);
    onTestFinished(async () => void (await listener.close()));
    expect(await (await fetch(`http://127.0.0.1:${listener.port}`)).text()).toBe('127.0.0.1');
  });
});
