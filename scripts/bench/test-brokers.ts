/** What brokers cost a test suite: `flotilla/testing`, and optionally a peer that a script starts. Needs Linux. */
import { execFileSync, execSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { builtProgram, PACKAGE_ROOT } from '../../src/node/built-program.ts';
import { parseEndpoints } from '../../test/support/clients/raw-client.ts';
import { untilFirstRecord } from './first-record.ts';

const BUNDLE = JSON.stringify(builtProgram('testing.cjs'));
const PROCESSES = 15;
const FILES = 50;

interface Peer {
  readonly start: string;
  readonly stop: string;
  readonly servers: string;
  readonly pidFile: string;
}

interface Starts {
  readonly firstMs: number;
  readonly secondMs: number;
  readonly addedMb: number;
}

/** The first two starts in a new process, each with one topic. */
function measureStarts(brokers: number): Starts {
  const script = `
    const { startCluster } = require(${BUNDLE});
    const rss = process.memoryUsage.rss();
    const start = async () => {
      const sinceMs = performance.now();
      const cluster = await startCluster({ brokers: ${brokers}, topics: { orders: 1 } });
      const result = [performance.now() - sinceMs, (process.memoryUsage.rss() - rss) / 1e6];
      return cluster.stop().then(() => result);
    };
    start().then(async ([firstMs, addedMb]) =>
      console.log(JSON.stringify({ firstMs, addedMb, secondMs: (await start())[0] })));`;
  return JSON.parse(execFileSync(process.execPath, ['-e', script]).toString()) as Starts;
}

/** Runs test files under vitest's defaults. Each creates a topic, and sends one record through a consumer group. */
function measureSuite(cluster: string): string {
  const directory = mkdtempSync(join(PACKAGE_ROOT, 'dist/suite-'));
  const file = (name: string): string => `
    import { createRequire } from 'node:module';
    import { Kafka } from 'kafkajs';
    import { expect, test } from 'vitest';
    test('a record arrives', async () => {
      const cluster = await ${cluster};
      const kafka = new Kafka({ brokers: cluster.brokers, logLevel: 0, retry: { initialRetryTime: 20, retries: 12 } });
      const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: '${name}', maxWaitTimeInMs: 50 })];
      await producer.connect();
      await producer.send({ topic: '${name}', messages: [{ value: 'a' }] });
      await consumer.subscribe({ topic: '${name}', fromBeginning: true });
      const { message } = await new Promise((eachMessage) => consumer.run({ eachMessage }));
      expect(message.value.toString()).toBe('a');
      await Promise.all([producer.disconnect(), consumer.disconnect()]);
      await cluster.stop?.();
    }, 60_000);`;
  try {
    for (let at = 0; at < FILES; at++) writeFileSync(join(directory, `${at}.test.js`), file(`orders-${at}`));
    writeFileSync(join(directory, 'vitest.config.js'), 'export default {};');
    const sinceMs = performance.now();
    execFileSync(join(PACKAGE_ROOT, 'node_modules/.bin/vitest'), ['run'], { cwd: directory, stdio: 'pipe' });
    return `${FILES} test files in ${((performance.now() - sinceMs) / 1000).toFixed(1)} s`;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

async function measurePeer({ start, stop, servers, pidFile }: Peer): Promise<void> {
  const startMs = performance.now();
  try {
    execSync(start, { stdio: 'ignore' });
    await untilFirstRecord(parseEndpoints(servers), 'orders', { startMs, create: 1 });
    const status = readFileSync(`/proc/${readFileSync(pidFile, 'utf8').trim()}/status`, 'utf8');
    const residentMb = (Number(/VmRSS:\s*(\d+)/.exec(status)![1]) * 1024) / 1e6;
    console.log(`peer: start ${Math.round(performance.now() - startMs)} ms, ${Math.round(residentMb)} MB`);
    console.log(`peer, already running: ${measureSuite(JSON.stringify({ brokers: servers.split(',') }))}`);
  } finally {
    execSync(stop, { stdio: 'ignore' });
  }
}

function spread(runs: readonly Starts[], key: keyof Starts): string {
  const values = runs.map((run) => Math.round(run[key])).sort((a, b) => a - b);
  return `${values[values.length >> 1]} (${values[0]}–${values.at(-1)})`;
}

const { startsOnly, ...peer } = new Command('test-brokers')
  .option('--starts-only', 'skip the test files')
  .option('--start <COMMAND>', "starts a peer's single broker with empty data, and returns")
  .option('--stop <COMMAND>', 'stops the peer')
  .option('--servers <HOST:PORT>', "the peer's address")
  .option('--pid-file <FILE>', "holds the peer's process id")
  .parse()
  .opts<Partial<Peer> & { startsOnly?: true }>();
if (![0, 4].includes(Object.keys(peer).length))
  throw new Error('A peer needs --start, --stop, --servers and --pid-file');

for (const brokers of [1, 3]) {
  const uncached = Array.from({ length: PROCESSES }, () => {
    rmSync(builtProgram('testing-brokers.cjs.bytecode'), { force: true });
    return measureStarts(brokers);
  });
  console.log(`${brokers} in process, without saved bytecode: first start ${spread(uncached, 'firstMs')} ms`);
  const runs = Array.from({ length: PROCESSES }, () => measureStarts(brokers));
  const starts = `first start ${spread(runs, 'firstMs')} ms, second ${spread(runs, 'secondMs')} ms`;
  console.log(`${brokers} in process: ${starts}, ${spread(runs, 'addedMb')} MB`);
  const cluster = `createRequire(import.meta.url)(${BUNDLE}).startCluster({ brokers: ${brokers} })`;
  if (!startsOnly) console.log(`${brokers} for each file: ${measureSuite(cluster)}`);
}
if (peer.start !== undefined) await measurePeer(peer as Peer);
