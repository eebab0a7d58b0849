import { expect, test } from 'vitest';
import { clientName, heaviestOf } from './holders.ts';
import type { Limit } from './limit.ts';
import { fullest, LimitMeter, REMEMBERED_MS } from './limit-meter.ts';

const TOYS: Limit = {
  name: 'toys',
  code: 'toy-limit',
  unit: 'toys',
  per: 'broker',
  setBy: 'max.toys',
  cause: 'Nobody tidies up',
  consequence: 'New toys are rejected',
  remedy: 'Tidy up',
};

test('reports a limit from 80%, and names the heaviest client', () => {
  const owners = ['a', 'b', 'b'];
  const heaviest = () => heaviestOf(owners, (clientId) => clientName({ clientId, clientHost: '10.0.0.7' }));
  const meter = new LimitMeter(TOYS, { monotonicMs: () => 0 }, () => ({ used: owners.length, max: 5, heaviest }));
  expect(meter.finding(1)).toBeUndefined();
  owners.push('c');
  expect(meter.finding(1)).toMatchObject({
    code: 'toy-limit',
    severity: 'warning',
    broker: 1,
    problem: 'Broker 1 has 4 toys, and max.toys is 5. The heaviest user is client b at 10.0.0.7, with 2',
  });
});

test('reports a rejection for a while, although the usage is gone', () => {
  let nowMs = 0;
  const meter = new LimitMeter(TOYS, { monotonicMs: () => nowMs }, () => undefined);
  meter.rejected(clientName({ clientId: 'b', principal: 'User:shop' }));
  nowMs = REMEMBERED_MS - 1;
  expect(meter.finding(1)?.problem).toContain('the limit rejected client b of User:shop');
  nowMs++;
  expect(meter.finding(1)).toBeUndefined();
  expect(meter.rejections).toBe(1);
});

test('the fullest count is the one with the largest share of its maximum', () => {
  const small = { used: 4, max: 5 };
  expect(fullest([{ used: 50, max: 100 }, small, { used: 0, max: 1 }])).toBe(small);
});
