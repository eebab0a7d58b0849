import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { SILENT_LOG } from '../../std/log.ts';
import { AuditLog } from './audit-log.ts';
import type { Principal } from './principal.ts';
import { TOPIC } from './rights.ts';

function setUp() {
  const time = new SimulatedTime();
  const lines: object[] = [];
  const write = (fields: object): void => void lines.push(fields);
  const audit = new AuditLog({ ...SILENT_LOG, warn: write, info: write }, time, time);
  const request = { clientHost: '10.0.0.1', listener: 'A', clientId: null, api: 'Fetch', right: TOPIC.read };
  const deny = (principal: Principal, name: string) => audit.denied({ ...request, principal, name });
  return { time, lines, audit, deny };
}

test('AuditLog logs a repeated denial once a minute, with its count', async () => {
  const { time, lines, audit, deny } = setUp();
  for (let i = 0; i < 5; i++) deny('User:eve', 'orders');
  await time.runFor(60_001);
  const asked = 'READ on TOPIC orders';
  expect(lines).toMatchObject([
    { asked, repetitions: 0 },
    { asked, repetitions: 4 },
  ]);
  for (let i = 0; i < 3; i++) deny('User:eve', 'orders');
  audit.flush();
  expect(lines.slice(2)).toMatchObject([{ repetitions: 0 }, { repetitions: 2 }]);
});

test('AuditLog logs every command, but not the polls for its result', () => {
  const { lines, audit } = setUp();
  const admin = { principal: 'User:admin', clientHost: '10.0.0.1', listener: 'A' } as const;
  for (const command of ['drain', 'drain', 'undrain', 'drain', 'drain', 'undrain']) {
    audit.commanded(admin, 'placement', { command });
  }
  expect(lines).toMatchObject(['drain', 'undrain', 'drain', 'undrain'].map((command) => ({ command })));
});

test('AuditLog limits a client that invents names, and still logs others', () => {
  const { lines, deny } = setUp();
  for (let i = 0; i < 1_000; i++) deny('User:eve', `topic-${i}`);
  deny('User:bob', 'orders');
  expect(lines.slice(100)).toMatchObject([
    { principal: 'User:eve', tooManyToName: true },
    { principal: 'User:bob', asked: 'READ on TOPIC orders' },
  ]);
});

test('AuditLog truncates client-supplied text before logging or storing it', () => {
  const { lines, audit } = setUp();
  for (const end of ['a', 'b']) {
    const text = 'x'.repeat(30_000) + end;
    audit.refused({ mechanism: 'PLAIN', host: '10.0.0.1', listener: 'A', user: text, cause: text });
  }
  expect(lines).toHaveLength(1);
  expect(JSON.stringify(lines).length).toBeLessThan(600);
});
