import { expect, test } from 'vitest';
import { readSettingsBody } from './read-bodies.ts';

const read = (fields: object) => readSettingsBody(Buffer.from(JSON.stringify({ compatibility: 'FULL', ...fields })));

test.each(
  Object.entries({
    overrideRuleSet: { domainRules: [{ name: 'mask' }] },
    defaultMetadata: { properties: { owner: 'a' } },
    alias: 'a',
    validateFields: true,
  }),
)('rejects a config with %s', (name, value) => {
  expect(() => read({ [name]: value })).toThrow(name);
});

test('accepts a config whose unsupported fields are not set', () => {
  expect(read({ alias: null, validateFields: false, defaultRuleSet: { domainRules: [] } })).toEqual({
    compatibility: 'FULL',
  });
});
