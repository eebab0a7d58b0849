/** Real brokers and the real systemd-notify. A Python program stands in for systemd, and prints what it is told. */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { until } from '../support/until.ts';

const SECONDS = 4;
const PULSE = `WATCHDOG_USEC=${SECONDS}000000 WATCHDOG=1`;
const HOST = '127.0.92.9';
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
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-watchdog-'));
  const [socket, file] = [join(folder, 'notify'), join(folder, 'broker.properties')];
  const manager = spawn('python3', ['-u', '-c', MANAGER, socket]);
  onTestFinished(() => void manager.kill());
  const told: string[] = [];
  createInterface(manager.stdout).on('line', (line) => told.push(line));
  await until(() => told.includes('listening'));
  const properties = [
    'node.id=1',
    `brokers.per.host=${brokers}`,
    'broker.host=one',
    `log.dirs=${join(folder, 'data')}`,
    `listeners=PLAINTEXT://${HOST}:21092`,
    `raft.listener=${HOST}:21192`,
    `http.listener=${HOST}:21292`,
    `controller.quorum.voters=1@${HOST}:21192`,
  ];
  writeFileSync(file, properties.join('\n'));
  const main = new BrokerProcess(file, { NOTIFY_SOCKET: socket, FLOTILLA_WATCHDOG_SECONDS: `${SECONDS}` });
  onTestFinished(async () => {
    main.signal('SIGKILL');
    await main.ended();
    rmSync(folder, { recursive: true, maxRetries: 5 });
  });
  return { main, told };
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
