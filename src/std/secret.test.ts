import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { Secret } from './secret.ts';

test('Secret exposes its text only through reveal()', () => {
  const secret = new Secret('hush');
  const around = { password: secret, all: [secret] };
  const shown = [
    `${secret}`,
    JSON.stringify(around),
    inspect(around),
    String(new Error(`No: ${secret}`)),
    inspect(new Map([[1, secret]])),
  ];
  for (const text of shown) {
    expect(text).toContain('[hidden]');
    expect(text).not.toContain('hush');
  }
  expect(Object.values(secret)).toEqual([]);
  expect(secret.reveal()).toBe('hush');
});
