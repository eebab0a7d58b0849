/** Runs versitygw, an S3 server that keeps buckets as folders, on a loopback port. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BROKER_TLS } from '../fixtures/peer-certificates.ts';
import { accepts } from '../support/accepts.ts';
import { claimPorts } from '../support/claim-ports.ts';

export const VERSITYGW_KEYS = { accessKeyId: 'test', secretAccessKey: 'test-secret' };

export interface Versitygw {
  readonly endpoint: string;
  readonly caFile: string;
  readonly process: ChildProcess;
  makeBucket(name: string): void;
  stop(): Promise<void>;
}

export async function startVersitygw({ tls = false } = {}): Promise<Versitygw> {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-versitygw-'));
  const buckets = join(folder, 'buckets');
  mkdirSync(buckets);
  const files = { ca: join(folder, 'ca.pem'), cert: join(folder, 'cert.pem'), key: join(folder, 'key.pem') };
  for (const name of ['ca', 'cert', 'key'] as const) writeFileSync(files[name], BROKER_TLS[name]);
  const claim = await claimPorts(1);
  const [port = 0] = claim.ports;
  const options = ['--port', `127.0.0.1:${port}`, '--quiet', '--keep-alive'];
  if (tls) options.push('--cert', files.cert, '--key', files.key);
  const server = spawn('versitygw', [...options, 'posix', buckets], {
    env: {
      ...process.env,
      ROOT_ACCESS_KEY: VERSITYGW_KEYS.accessKeyId,
      ROOT_SECRET_KEY: VERSITYGW_KEYS.secretAccessKey,
    },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const ended = new Promise<void>((resolve) => {
    server.once('exit', () => resolve());
    server.once('error', () => resolve());
  });
  let hasEnded = false;
  void ended.then(() => {
    hasEnded = true;
  });
  while (!(await accepts(port))) {
    if (hasEnded) throw new Error('versitygw did not start');
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  return {
    endpoint: `${tls ? 'https' : 'http'}://127.0.0.1:${port}`,
    caFile: files.ca,
    process: server,
    makeBucket: (name) => mkdirSync(join(buckets, name)),
    async stop() {
      server.kill('SIGKILL');
      await ended;
      claim.release();
      rmSync(folder, { recursive: true });
    },
  };
}
