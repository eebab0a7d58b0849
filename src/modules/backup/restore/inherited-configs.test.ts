import { expect, test } from 'vitest';
import { inheritedConfigs } from './inherited-configs.ts';

const withRetention = (value: string | undefined) => ({
  brokerConfigs: new Map([['', new Map(value === undefined ? [] : [['log.retention.ms', value]])]]),
});

test.each([
  ['-1', undefined, [{ name: 'retention.ms', value: '-1' }]],
  ['2000', '1000', [{ name: 'retention.ms', value: '2000' }]],
  ['1000', '-1', []],
  [undefined, '-1', []],
])('a restored topic never gets a shorter retention: the old default is %s, the new one %s', (old, own, added) => {
  const clusters = { captured: withRetention(old), own: withRetention(own) };
  expect(inheritedConfigs({ configs: new Map() }, clusters, { fileValues: new Map() })).toEqual(added);
});
