import { describe, expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { ConnectionSlots, type SlotHolder } from './connection-slots.ts';

interface Client extends SlotHolder {
  idleSinceMs: number | undefined;
  state: 'open' | 'evicted' | 'rejected';
}

const BUSY = { idleSinceMs: undefined };

function setUp({ broker = 100, listener = 100, address = 100 }) {
  const time = new SimulatedTime();
  const close = (client: Client, state: Client['state']): void => {
    client.state = state;
    slots.release(client);
  };
  const slots: ConnectionSlots<Client> = new ConnectionSlots<Client>({
    limits: { connectionsMax: broker, reserve: 4 },
    clock: time,
    addressMax: () => address,
    waiting: new Set(),
    evict: (client) => close(client, 'evicted'),
    reject: (client) => close(client, 'rejected'),
  });
  const arrive = (holder: string, own: Partial<Client> = {}): Client => {
    const nowMs = time.monotonicMs();
    const place = { clientHost: 'a', group: own.clientHost ?? 'a', door: { name: 'PLAIN', connectionsMax: listener } };
    const client: Client = {
      ...place,
      holder,
      isTool: false,
      arrivedMs: nowMs,
      idleSinceMs: nowMs,
      state: 'open',
      ...own,
    };
    slots.admit(client);
    return client;
  };
  const connect = (holder: string, own: Partial<Client> = {}): Client => {
    const client = arrive(holder, own);
    slots.identified(client);
    return client;
  };
  return { time, slots, arrive, connect };
}

const many = (length: number, create: (at: number) => Client): Client[] =>
  Array.from({ length }, (_, at) => create(at));
const closed = (clients: readonly Client[]): Client[] => clients.filter(({ state }) => state !== 'open');

describe.each(['broker', 'listener', 'address'])('at the limit of the %s', (scope) => {
  test("the heaviest user's longest idle connection makes room", async () => {
    const { time, slots, connect } = setUp({ [scope]: 10 });
    const others = [connect('billing'), connect('web', BUSY)];
    await time.runFor(3000);
    const oldest = connect('web');
    await time.runFor(10);
    others.push(...many(7, () => connect('web')));
    await time.runFor(2000);
    others.push(connect('web'));
    expect([oldest.state, closed(others)]).toEqual(['evicted', []]);
    expect(slots.meters.flatMap((meter) => meter.finding(1)?.problem ?? [])).toEqual([
      expect.stringContaining('The heaviest user is web at a, with 9'),
    ]);
  });

  test('with no idle connection, only the heaviest user is rejected', () => {
    const { connect } = setUp({ [scope]: 10 });
    const leaked = many(10, () => connect('web', BUSY));
    expect([connect('web').state, connect('flotilla', { isTool: true }).state]).toEqual(['rejected', 'open']);
    expect(closed(leaked)).toEqual([]);
    expect(connect('billing').state).toBe('open');
    expect(closed(leaked)).toHaveLength(1);
  });
});

test('a program that runs on many hosts is one user', async () => {
  const { time, connect } = setUp({ broker: 20 });
  const billing = many(2, () => connect('billing'));
  await time.runFor(1000);
  const functions = many(18, (at) => connect('function', { clientHost: `host-${at}` }));
  await time.runFor(2000);
  connect('reports');
  expect([closed(billing).length, closed(functions).length]).toEqual([0, 1]);
});

test('a connection that was used since the ranking stays', async () => {
  const { time, connect } = setUp({ broker: 3 });
  const clients = many(3, () => connect('web'));
  await time.runFor(2000);
  connect('web');
  for (const client of clients) client.idleSinceMs = undefined;
  expect([connect('web').state, closed(clients).length]).toEqual(['rejected', 1]);
});

test('silent connections neither keep doctor out of the reserve nor stay in it', async () => {
  const { time, slots, arrive, connect } = setUp({ broker: 1 });
  connect('web', BUSY);
  const silent = many(10, () => arrive('unknown'));
  const doctor = connect('flotilla', { isTool: true });
  silent.push(...many(10, () => arrive('unknown')));
  expect(closed(silent)).toHaveLength(17);
  await time.runFor(6000);
  slots.sweep(time.monotonicMs());
  expect([doctor.state, closed(silent).length]).toEqual(['open', 20]);
});

test('the finding does not blame those who remain after a leak has ended', () => {
  const { slots, connect } = setUp({ broker: 10 });
  for (const leaked of many(11, () => connect('web', BUSY))) slots.release(leaked);
  connect('billing');
  const { problem } = slots.meters[0]!.finding(1)!;
  expect(problem).toContain('the limit rejected web');
  expect(problem).not.toContain('billing');
});

test('a banned address does not get into the reserve', () => {
  expect(setUp({ address: 0 }).arrive('flotilla', { isTool: true }).state).toBe('rejected');
});
