import { execFile, execFileSync } from 'node:child_process';
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished, vi } from 'vitest';
import { PATIENTLY } from './killable-cluster.ts';
import { RunningProgram } from './running-program.ts';

const NOBODY = 65_534;

/** Resolves to a function that runs SQL. The server ends with the current test. */
export async function startPostgres(port: number): Promise<(sql: string) => Promise<string>> {
  const data = mkdtempSync(join(tmpdir(), 'flotilla-postgres-'));
  onTestFinished(() => rmSync(data, { recursive: true }));
  // PostgreSQL refuses to run as root.
  const isRoot = process.getuid?.() === 0;
  if (isRoot) chownSync(data, NOBODY, NOBODY);
  const options = { cwd: data, ...(isRoot ? { uid: NOBODY, gid: NOBODY } : {}) };
  const bin = execFileSync('pg_config', ['--bindir'], { encoding: 'utf8' }).trim();
  execFileSync(join(bin, 'initdb'), ['-D', data, '-U', 'postgres', '-A', 'trust', '-E', 'UTF8', '--no-sync'], options);
  const address = ['-h', '127.0.0.1', '-p', `${port}`];
  const settings = ['-D', data, '-k', data, '-c', 'wal_level=logical'];
  const server = new RunningProgram(join(bin, 'postgres'), [...address, ...settings], options);
  onTestFinished(() => server.kill('SIGQUIT'));
  const run = async (sql: string): Promise<string> =>
    (await promisify(execFile)(join(bin, 'psql'), [...address, '-U', 'postgres', '-qAtc', sql])).stdout;
  await vi.waitFor(() => run('select 1'), PATIENTLY);
  return run;
}
