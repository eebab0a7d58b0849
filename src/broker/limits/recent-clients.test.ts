import { expect, it } from 'vitest';
import { RecentClients } from './recent-clients.ts';

it.each([
  [
    'client job',
    (n: number) => ({ clientId: 'job', clientHost: `10.0.0.${n}` }),
    { clientId: 'shop', clientHost: '10.0.0.1' },
  ],
  ['client job', () => ({ clientId: 'job', clientHost: 'nat' }), { clientId: 'shop', clientHost: 'nat' }],
  [
    'a client at app',
    (n: number) => ({ clientId: `producer-${n}`, clientHost: 'app' }),
    { clientId: 'producer-1', clientHost: 'shop' },
  ],
])('tells %s from a bystander that retries', (name, careless, bystander) => {
  const clients = new RecentClients<number>();
  for (let key = 0; key < 200; key++) clients.add(key, careless(key));
  for (let tries = 0; tries < 50; tries++) clients.add(200, bystander);
  expect([clients.isHeavy(careless(201)), clients.isHeavy(bystander)]).toEqual([true, false]);
  expect(clients.heaviest(1_280)).toEqual({ name, amount: 1_270 });
});
