/** Real brokers and the real systemd-notify. A Python program stands in for systemd, and prints what it is told. */
import { spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { type BrokerProcess, FROM_SOURCES, withFewThreads } from '../support/broker-process.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { until } from '../support/until.ts';

const SECONDS = 4;
const PULSE = `WATCHDOG_USEC=${SECONDS}000000 WATCHDOG=1`;
const MANAGER = `
import socket, sys
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.bind(sys.argv[1])
print('listening')
try:
    while True:
        print(*listener.recv(4096).decode().split())
        listener.settimeout(${SECONDS})
except socket.timeout:
    print('expired')`;

async function startUnit(brokers: number): Promise<{ main: BrokerProcess; told: string[] }> {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-watchdog-'));
  const socket = join(directory, 'notify');
  const manager = spawn('python3', ['-u', '-c', MANAGER, socket]);
  onTestFinished(() => void manager.kill());
  const told: string[] = [];
  createInterface(manager.stdout).on('line', (line) => told.push(line));
  await until(() => told.includes('listening'));
  const program = withFewThreads(FROM_SOURCES, { NOTIFY_SOCKET: socket, FLOTILLA_WATCHDOG_SECONDS: `${SECONDS}` });
  const cluster = await ProcessCluster.create({ directory, nodes: 1, brokersPerHost: brokers, program });
  onTestFinished(() => cluster.close());
  return { main: cluster.spawn(1, { 'broker.host': 'one' }), told };
}

test("systemd's watchdog expires when the broker freezes, and not before", async () => {
  const { main, told } = await startUnit(1);
  await until(() => told.filter((line) => line === PULSE).length > 12);
  expect(told).not.toContain('expired');
  main.signal('SIGSTOP');
  await until(() => told.includes('expired'));
});

test('a frozen broker of a host is restarted alone, and a frozen supervisor is left to systemd', async () => {
  const { main, told } = await startUnit(2);
  const starts = (): number => main.output.split('Serving clients').length - 1;
  await until(() => starts() === 2);
  const pid = Number(/"broker":1001,"pid":(\d+)/.exec(main.output)![1]);
  process.kill(pid, 'SIGSTOP');
  await until(() => starts() === 3);
  expect(main.output.match(/"broker-frozen","broker":\d+/g)).toEqual(['"broker-frozen","broker":1001']);
  expect(told).not.toContain('expired');
  main.signal('SIGSTOP');
  await until(() => told.includes('expired'));
});
