/**
 * The second step of the build saves V8's bytecode for everything that a broker runs up to its first record. To collect
 * it, one broker of a temporary cluster runs in this process. Without matching bytecode, a broker only starts more
 * slowly.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KafkaClient } from '../src/client/kafka-client.ts';
import { parseEndpoint } from '../src/client/parse-endpoint.ts';
import { Producer } from '../src/client/producer.ts';
import { createTopic } from '../src/client/topics.ts';
import { ClusterFiles } from '../src/local/cluster-files.ts';
import { findFreePort } from '../src/local/free-port.ts';
import { builtProgram } from '../src/node/built-program.ts';
import { connectSocket } from '../src/node/net/node-network.ts';
import { nodeClock, nodeTimers } from '../src/node/node-time.ts';
import { bytecodePath, CompiledProgram } from '../src/node/tuning/compiled-program.ts';

const NODES = 3;
const LIMIT_MS = 30_000;
const PROGRAM = builtProgram('main.cjs');
const COMMAND = builtProgram('flotilla-broker.cjs');

/** Each broker leads one partition, so the one in this process runs the code of both roles. */
async function writeFirstRecords(address: string): Promise<void> {
  const client = new KafkaClient({
    bootstrap: [parseEndpoint(address)!],
    connect: connectSocket,
    timers: nodeTimers,
    clock: nodeClock,
    clientId: 'precompile',
    timeoutMs: LIMIT_MS,
  });
  while ((await client.metadata([])).brokers.length < NODES) await client.pause();
  await createTopic(client, 'first', { partitions: NODES, replicationFactor: NODES });
  const producer = await Producer.open(client, 'first');
  const record = { timestamp: Date.now(), value: Buffer.from('first') };
  await producer.send(Array.from({ length: NODES }, (_, partition) => ({ ...record, partition })));
}

const directory = mkdtempSync(join(tmpdir(), 'flotilla-precompile-'));
const others: ChildProcess[] = [];

let problem: unknown = 'the broker exited';

// This also runs if the in-process broker calls exit.
process.on('exit', () => {
  for (const other of others) other.kill('SIGKILL');
  rmSync(directory, { recursive: true, force: true });
  process.exitCode = 0;
  if (problem === undefined) return;
  console.error(`The broker is built, but will start more slowly because precompiling failed: ${String(problem)}`);
});
setTimeout(() => {
  problem = `it took more than ${LIMIT_MS / 1000} s`;
  process.exit();
}, LIMIT_MS);
const environment = { FLOTILLA_DIR: directory, FLOTILLA_PORT: `${await findFreePort(NODES)}` };
const cluster = ClusterFiles.plan(environment, { nodes: NODES, properties: { 'log.level': 'error' } });
cluster.write();
const [first, ...rest] = cluster.ids.map((id) => cluster.propertiesFile(id));
for (const file of rest) others.push(spawn(process.execPath, [COMMAND, file], { stdio: 'ignore' }));
// V8 accepts bytecode only under the flags that it was saved with, and a broker loads it before it sets any.
process.env.FLOTILLA_NO_TUNING = '1';
process.argv = [process.argv[0]!, COMMAND, first!];
rmSync(bytecodePath(PROGRAM), { force: true });
const program = new CompiledProgram(PROGRAM);
try {
  program.run();
  await writeFirstRecords(cluster.bootstrapServers.split(',')[0]!);
  program.writeBytecode();
  problem = undefined;
} catch (error) {
  problem = error;
}
process.exit();
