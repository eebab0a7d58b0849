/**
 * The second step of the build saves V8's bytecode for everything that a broker runs up to its first record. To collect
 * it, one broker of a temporary cluster runs in this process. Without matching bytecode, a broker only starts more
 * slowly.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterFiles } from '../src/local/cluster-files.ts';
import { findFreePort } from '../src/local/free-port.ts';
import { builtProgram } from '../src/node/built-program.ts';
import { bytecodePath, CompiledProgram } from '../src/node/tuning/compiled-program.ts';
import { parseEndpoints } from '../test/support/clients/raw-client.ts';
import { untilFirstRecord } from './bench/first-record.ts';

const NODES = 3;
const LIMIT_MS = 30_000;
const PROGRAM = builtProgram('main.cjs');
const COMMAND = builtProgram('flotilla-broker.cjs');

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
process.argv = [process.argv[0]!, COMMAND, first!];
rmSync(bytecodePath(PROGRAM), { force: true });
const program = new CompiledProgram(PROGRAM);
try {
  program.run();
  const endpoints = parseEndpoints(cluster.bootstrapServers);
  await untilFirstRecord(endpoints, 'first', { startMs: performance.now(), create: NODES });
  program.writeBytecode();
  problem = undefined;
} catch (error) {
  problem = error;
}
process.exit();
