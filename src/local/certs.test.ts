import { X509Certificate } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { makeCerts } from './certs.ts';

function newDirectory(): string {
  const parent = mkdtempSync(join(tmpdir(), 'flotilla-certs-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  return join(parent, 'certs');
}

it('issues broker certificates with host names, and client certificates without', async () => {
  const directory = newDirectory();
  const options = { brokers: ['one.example.org,10.0.0.1', '::1'], clients: ['alice'], directory };
  expect(await makeCerts(options)).toContain('advertised.listeners=SSL://one.example.org:9092');
  const read = (name: string) => new X509Certificate(readFileSync(join(directory, name)));
  const names = ['broker-1.pem', 'broker-2.pem', 'client-alice.pem'];
  expect(names.map((name) => read(name).subjectAltName)).toEqual([
    'DNS:one.example.org, IP Address:10.0.0.1',
    'IP Address:0:0:0:0:0:0:0:1',
    undefined,
  ]);
  for (const name of names) {
    expect(read(name).verify(read('ca.pem').publicKey)).toBe(true);
    expect(statSync(join(directory, name)).mode & 0o777).toBe(0o600);
  }
  await expect(makeCerts(options)).rejects.toThrow('already contains a CA');
});

it.each([
  [['one:9092'], ['alice'], 'Leave ports out'],
  [['10.0.0.256'], ['alice'], 'neither a host name nor an IP address'],
  [['*.example.com'], ['alice'], 'no wildcard'],
  [['one,'], ['alice'], 'neither a host name'],
  [['one'], ['../alice'], '--client'],
])('rejects %s with %s, and writes nothing', async (brokers, clients, words) => {
  const directory = newDirectory();
  await expect(makeCerts({ brokers, clients, directory })).rejects.toThrow(words);
  expect(existsSync(directory)).toBe(false);
});
