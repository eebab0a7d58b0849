import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { addressOf } from '../client/kafka-client.ts';
import { readClientProperties } from './client-properties.ts';
import { addConnectionOptions, type ConnectionOptions } from './connection-options.ts';

const directory = mkdtempSync(join(tmpdir(), 'flotilla-client-file-'));
const FILE = join(directory, 'client.properties');
afterAll(() => rmSync(directory, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

function serversOf(...args: readonly string[]): string {
  const command = addConnectionOptions(new Command()).action(() => {});
  return command.parse(args, { from: 'user' }).opts<ConnectionOptions>().bootstrapServer.map(addressOf).join();
}

test('uses bootstrap.servers from the file, unless servers are given with equal or higher precedence', () => {
  writeFileSync(FILE, 'bootstrap.servers=SASL_SSL://staging:1, staging:2,\n');
  expect(serversOf('--command-config', FILE)).toBe('staging:1,staging:2');
  expect(serversOf('--command-config', FILE, '--bootstrap-server', 'flag:1')).toBe('flag:1');
  vi.stubEnv('FLOTILLA_COMMAND_CONFIG', FILE);
  expect(serversOf()).toBe('staging:1,staging:2');
  vi.stubEnv('FLOTILLA_BOOTSTRAP_SERVER', 'variable:1');
  expect(serversOf()).toBe('variable:1');
  expect(serversOf('--command-config', FILE)).toBe('staging:1,staging:2');
});

const LIBRDKAFKA = 'security.protocol=sasl_ssl\r\nsasl.mechanisms=PLAIN\r\nsasl.username=jürgen\r\nsasl.password=s\r\n';

test.each([
  ['UTF-8', Buffer.from(LIBRDKAFKA)],
  ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${LIBRDKAFKA}`)],
  ['UTF-16', Buffer.from(`\uFEFF${LIBRDKAFKA}`, 'utf16le')],
  ['UTF-16, big-endian', Buffer.from(`\uFEFF${LIBRDKAFKA}`, 'utf16le').swap16()],
])('reads the first line of a file in %s', (_, bytes) => {
  writeFileSync(FILE, bytes);
  expect(readClientProperties(FILE)).toMatchObject({ tls: {}, credentials: { user: 'jürgen', mechanism: 'PLAIN' } });
});

test.each([
  [Buffer.from(LIBRDKAFKA, 'utf16le'), 'Save it as UTF-8'],
  [Buffer.from(LIBRDKAFKA, 'latin1'), 'has characters that are not UTF-8'],
  ['{\n  "security.protocol": "SSL"\n}', 'Write security.protocol=VALUE'],
  ['KAFKA_BOOTSTRAP_SERVERS=staging:1', 'Write bootstrap.servers=VALUE'],
])('rejects a file that would be misread', (content, message) => {
  writeFileSync(FILE, content);
  expect(() => readClientProperties(FILE)).toThrow(message);
});

test('reads both the servers and the protocol from a pipe', ({ skip }) => {
  skip(process.platform === 'win32', 'It needs mkfifo');
  const pipe = join(directory, 'pipe');
  execFileSync('mkfifo', [pipe]);
  spawn('sh', ['-c', 'printf "bootstrap.servers=staging:1\\nsecurity.protocol=SSL\\n" > "$0"', pipe]);
  expect(serversOf('--command-config', pipe)).toBe('staging:1');
  expect(readClientProperties(pipe).tls).toBeDefined();
});
