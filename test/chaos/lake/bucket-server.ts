/** An S3 server with one bucket, and the broker properties for it. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { LakeServer } from './lake-server.ts';

export interface BucketPlace {
  /** The server's root. The bucket is a subfolder. */
  readonly folder: string;
  readonly port: number;
  readonly versitygw: string;
}

export interface BucketServer {
  readonly server: LakeServer;
  readonly properties: Readonly<Record<string, string>>;
}

export const BUCKET = 'bucket';
const KEYS = { id: 'chaos', secret: 'chaos-secret' };

export function bucketServer({ folder, port, versitygw }: BucketPlace): BucketServer {
  mkdirSync(join(folder, BUCKET), { recursive: true });
  const server = new LakeServer({
    name: 'S3 server',
    program: versitygw,
    args: ['--port', `127.0.0.1:${port}`, '--quiet', '--keep-alive', 'posix', folder],
    env: { ROOT_ACCESS_KEY: KEYS.id, ROOT_SECRET_KEY: KEYS.secret },
    port,
  });
  const properties = {
    's3.endpoint': `http://127.0.0.1:${port}`,
    's3.access-key-id': KEYS.id,
    's3.secret-access-key': KEYS.secret,
  };
  return { server, properties };
}
