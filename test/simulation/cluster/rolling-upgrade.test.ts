import { expect, it } from 'vitest';
import { isFoundedAt } from './rolling-upgrade.ts';

it('rolls a broker back only if the level of the cluster is known to allow it', () => {
  const brokers = new Map().set(1, {});
  expect(isFoundedAt(5, [{ featureLevel: 5, brokers }])).toBe(true);
  expect(isFoundedAt(5, [{ featureLevel: 15, brokers }])).toBe(false);
  expect(isFoundedAt(5, [{ featureLevel: 1, brokers: new Map() }])).toBe(false);
  expect(isFoundedAt(5, [])).toBe(false);
});
