import { expect, it } from 'vitest';
import { drawPlan } from './cluster-plan.ts';
import { drawsOf } from './draw.ts';
import { FEATURE_NAMES, FEATURES, featuresOf } from './seed-features.ts';

const NEVER_TOGETHER = {
  'nessie + olderTags': 'A cluster has one catalog',
  'transactions + quota': 'The transactional clients have timeouts that do not allow for throttling',
  'acls + sasl': 'Users with ACLs authenticate with certificates',
  'quota + sasl': 'Only users with certificates have quotas',
  'quota + largeData': 'A quota would throttle the clients that write the large data',
  'mirror + calm': 'Two mirrors that poll for minutes would make a long run too slow',
  'careless + largeData': 'A run ends with only one of them',
  'largeData + calm': 'Together they would make a seed too slow',
};

it('has every fault and every pair of features in 1,000 seeds', () => {
  const plans = Array.from({ length: 1_000 }, (_, at) => featuresOf(drawPlan(at + 1)));
  const isMissing = (...names: string[]) => !plans.some((plan) => names.every((name) => plan.has(name)));
  const pairs = Object.keys(FEATURES).flatMap((name, at, all) => all.slice(at + 1).map((other) => [name, other]));
  expect(pairs.filter((pair) => isMissing(...pair)).map((pair) => pair.join(' + '))).toEqual(
    Object.keys(NEVER_TOGETHER),
  );
  expect(FEATURE_NAMES.filter((name) => isMissing(name))).toEqual([]);
});

it('draws a choice whatever was drawn before it, and each name once', () => {
  const draw = drawsOf(7);
  const other = draw('new').uint32();
  const kill = draw('fault.kill').uint32();
  expect(kill).toBe(drawsOf(7)('fault.kill').uint32());
  expect([other, drawsOf(8)('fault.kill').uint32()]).not.toContain(kill);
  expect(() => draw('new')).toThrow('Two choices are named new');
});
