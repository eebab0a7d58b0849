import { expect, test } from 'vitest';
import { parseListenerPropertyName } from './listener-properties.ts';

test.each([
  ['listener.name.client.ssl.client.auth', { listener: 'CLIENT', mechanism: undefined, property: 'ssl.client.auth' }],
  ['listener.name.in-1.plain.sasl.jaas.config', { listener: 'IN-1', mechanism: 'plain', property: 'sasl.jaas.config' }],
  ['listener.name.x', undefined],
  ['ssl.client.auth', undefined],
])('parseListenerPropertyName() parses %s', (name, parts) => {
  expect(parseListenerPropertyName(name)).toEqual(parts);
});
