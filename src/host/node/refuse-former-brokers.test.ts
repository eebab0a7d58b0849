import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { refuseFormerBrokers } from './refuse-former-brokers.ts';

test('brokers.per.host must include every broker with a formatted folder, even one without partition files', () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-former-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const name of ['broker-1001', 'broker-2001', 'broker-3001']) mkdirSync(join(directory, name));
  for (const name of ['broker-1001', 'broker-2001']) writeFileSync(join(directory, name, 'meta.properties'), '');
  const start = (count: number) => () =>
    refuseFormerBrokers({ 'node.id': 1, 'brokers.per.host': count, 'log.dirs': directory });
  expect(start(1)).toThrow(/brokers.per.host=1 .*Broker 2001 would not start.*at least 3.*decommission 2001/);
  expect(start(2)).toThrow(/Broker 2001/);
  expect(start(3)).not.toThrow();
});
