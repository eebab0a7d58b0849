import { describe, expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { CLOSED_HERE, TIMED_OUT } from '../../client/connection.ts';
import type { Carrier, ClientRequest, KafkaClient } from '../../client/kafka-client.ts';
import type { AnyApi } from '../../kafka-protocol/api.ts';
import { createTopicsApi } from '../../kafka-protocol/messages/create-topics.ts';
import { metadataApi } from '../../kafka-protocol/messages/metadata.ts';
import { PROBE } from './prober.ts';
import { type Settings, SharedConnections } from './shared-connections.ts';

const BROKER = { host: 'broker', port: 9092 };

/** Each request takes 10 ms, and its response has its topics. A request with a `waitMs` times out instead. */
function setUp() {
  const time = new SimulatedTime();
  const shared = new SharedConnections({ clock: time, timers: time });
  const connections: { isOpen: boolean; readonly disconnect: (() => void) | undefined }[] = [];
  const sent: string[] = [];
  const newClient: Settings['newClient'] = (_, disconnect) => {
    const connection = { isOpen: true, disconnect };
    connections.push(connection);
    const askOnce = (_: unknown, { body, waitMs }: ClientRequest<typeof metadataApi>, timeoutMs: number) =>
      new Promise((resolve, reject) => {
        sent.push(`${body.topics?.map(({ name }) => name)}`);
        if (waitMs === undefined) time.after(10, () => resolve(body));
        else time.after(timeoutMs, () => reject(TIMED_OUT));
      });
    return { askOnce, close: () => Object.assign(connection, { isOpen: false }) } as unknown as KafkaClient;
  };
  const settings = { key: 'equal', newClient };
  const openCount = () => connections.filter(({ isOpen }) => isOpen).length;
  return { time, shared, settings, connections, sent, openCount, carrier: shared.newCarrier(settings) };
}

const ask = (carrier: Carrier, request: ClientRequest<AnyApi> | object = PROBE) =>
  carrier.askOnce(BROKER, request as ClientRequest<AnyApi>, 15_000);
const askMany = (carrier: Carrier, length: number) => Promise.all(Array.from({ length }, () => ask(carrier)));
const hang = (carrier: Carrier) => ask(carrier, { ...PROBE, waitMs: 0 }).catch((error) => error);

describe('pooled connections', () => {
  test('serve a burst of quick requests without growing', async () => {
    const { time, carrier, connections } = setUp();
    await time.settle(askMany(carrier, 300));
    expect(connections).toHaveLength(4);
  });

  test('are limited in a long burst, whose requests do not time out while others get responses', async () => {
    const { time, carrier, connections } = setUp();
    const burst = Array.from({ length: 12_000 }, () => carrier.askOnce(BROKER, PROBE, 1000));
    await time.settle(Promise.all(burst));
    expect(connections).toHaveLength(32);
  });

  test('are limited if the broker is silent, and the waiting requests time out with the others', async () => {
    const { time, carrier, connections } = setUp();
    const errors = await time.settle(Promise.all(Array.from({ length: 500 }, () => hang(carrier))), 31_000);
    expect([new Set(errors), connections.length]).toEqual([new Set([TIMED_OUT]), 32]);
  });

  test('let many stuck requests hold up no other for long, and shrink afterwards', async () => {
    const { time, carrier, openCount } = setUp();
    const stuck = Promise.all(Array.from({ length: 30 }, () => hang(carrier)));
    await time.settle(ask(carrier), 500);
    await time.settle(ask(carrier), 20);
    expect(new Set(await time.settle(stuck))).toEqual(new Set([TIMED_OUT]));
    expect(openCount()).toBeLessThanOrEqual(4);
  });

  test('are replaced after a long rest, and after a timeout during which they were not used', async () => {
    const { time, carrier, openCount, connections } = setUp();
    await time.settle(askMany(carrier, 4));
    await time.settle(hang(carrier));
    expect(openCount()).toBe(1);
    await time.runFor(30_000);
    await time.settle(ask(carrier));
    expect([openCount(), connections.length]).toEqual([1, 5]);
  });

  test('stay open until their last client closes, which rejects only its own requests', async () => {
    const { time, shared, settings, carrier, openCount } = setUp();
    const other = shared.newCarrier(settings);
    const both = Promise.all([hang(carrier), ask(other)]);
    carrier.close();
    expect(await time.settle(both, 20)).toEqual([CLOSED_HERE, {}]);
    expect(openCount()).toBe(2);
    other.close();
    expect(openCount()).toBe(0);
  });

  test('are not shared between different settings', async () => {
    const { time, shared, settings, carrier, connections } = setUp();
    for (const each of [carrier, shared.newCarrier({ ...settings, key: 'other' })]) await time.settle(ask(each));
    expect(connections).toHaveLength(2);
  });
});

describe('the requests of one turn', () => {
  const lookUp = (name: string, more = {}) => ({ api: metadataApi, body: { topics: [{ name }], ...more } });
  const create = (name: string, numPartitions: number) => ({
    api: createTopicsApi,
    body: { topics: [{ name, numPartitions }] },
  });

  test('are sent as one, and each gets its own part of the response', async () => {
    const { time, carrier, sent } = setUp();
    const requests = ['a', 'b', 'a'].map((name) => lookUp(name));
    const responses = await time.settle(Promise.all(requests.map((each) => ask(carrier, each))));
    expect([sent, responses]).toEqual([['a,b'], requests.map(({ body }) => body)]);
  });

  test('stay apart if they are urgent or large, have other flags, or disagree about a topic', async () => {
    const { time, carrier, sent } = setUp();
    const requests = [
      lookUp('plain'),
      lookUp('flagged', { includeTopicAuthorizedOperations: true }),
      { ...lookUp('urgent'), isUrgent: true },
      create('twice', 1),
      create('twice', 2),
      create('large', 1000),
    ];
    await time.settle(Promise.all(requests.map((each) => ask(carrier, each))));
    expect(sent.sort()).toEqual(['flagged', 'large', 'plain', 'twice', 'twice', 'urgent']);
  });
});

test('a prober is shared until it loses its connection, and then serves only the sessions that have it', () => {
  const { shared, settings, connections, openCount } = setUp();
  const hold = () => shared.holdProber(settings, BROKER);
  const [first, second] = [hold(), hold()];
  expect(second.value).toBe(first.value);
  first.release();
  connections[0]!.disconnect!();
  const third = hold();
  expect([third.value === first.value, openCount()]).toEqual([false, 2]);
  second.release();
  expect([hold().value === third.value, openCount()]).toEqual([true, 1]);
});
