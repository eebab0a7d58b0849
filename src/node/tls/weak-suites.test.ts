import { spawnSync } from 'node:child_process';
import { DEFAULT_CIPHERS } from 'node:tls';
import { expect, it } from 'vitest';
import { defaultSuites } from './weak-suites.ts';

it("the default suites are exactly Node's, with every weak one after the strong ones", ({ skip }) => {
  skip(spawnSync('openssl', ['ciphers', '-stdname']).status !== 0, 'It needs OpenSSL');
  const expand = (list: string): string[] =>
    spawnSync('openssl', ['ciphers', '-stdname', list], { encoding: 'utf8' }).stdout.match(/^\S+/gm)!;
  const suites = expand(defaultSuites());
  expect(suites.toSorted()).toEqual(expand(DEFAULT_CIPHERS).toSorted());
  const isWeak = suites.map((name) => /_CBC_|^TLS_RSA_/.test(name));
  expect(isWeak).toEqual(isWeak.toSorted());
});
