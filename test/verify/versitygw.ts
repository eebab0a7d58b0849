/** Runs versitygw, an S3 server that keeps buckets as folders, on a loopback port. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BROKER_TLS } from '../fixtures/peer-certificates.ts';
import { accepts } from '../support/accepts.ts';
import { claimPorts } from '../support/claim-ports.ts';
import { type ServerProcess, startServer } from './server-process.ts';

export const VERSITYGW_KEYS = { accessKeyId: 'test', secretAccessKey: 'test-secret' };

/** What a broker needs to reach the server. */
export function s3Properties(endpoint: string): Record<string, string> {
  const { accessKeyId, secretAccessKey } = VERSITYGW_KEYS;
  return { 's3.endpoint': endpoint, 's3.access-key-id': accessKeyId, 's3.secret-access-key': secretAccessKey };
}

export interface Versitygw extends ServerProcess {
  readonly endpoint: string;
  readonly caFile: string;
  makeBucket(name: string): void;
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
  const server = await startServer(['versitygw', ...options, 'posix', buckets], () => accepts(port), {
    env: {
      ...process.env,
      ROOT_ACCESS_KEY: VERSITYGW_KEYS.accessKeyId,
      ROOT_SECRET_KEY: VERSITYGW_KEYS.secretAccessKey,
    },
  });
  return {
    endpoint: `${tls ? 'https' : 'http'}://127.0.0.1:${port}`,
    caFile: files.ca,
    process: server.process,
    makeBucket: (name) => mkdirSync(join(buckets, name)),
    async stop() {
      await server.stop();
      claim.release();
      rmSync(folder, { recursive: true });
    },
  };
}
