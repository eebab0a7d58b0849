/** Wraps the reference catalog and the engine commands that `iceberg/install.sh` installs. */
import { execFile, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { claimPorts } from '../support/claim-ports.ts';

export interface ReferenceCatalog {
  readonly uri: string;
  /** Kills it abruptly; {@link start} restarts it. */
  kill(): Promise<void>;
  start(): Promise<void>;
  stop(): Promise<void>;
}

/** `warehouse` is a `file:` URI, or a bucket that `properties` configure. The catalog is in memory by default. */
export async function startReferenceCatalog(
  warehouse: string,
  options: { readonly properties?: readonly string[]; readonly env?: NodeJS.ProcessEnv } = {},
): Promise<ReferenceCatalog> {
  const claim = await claimPorts(1);
  const args = [String(claim.ports[0]), `warehouse=${warehouse}`, ...(options.properties ?? [])];
  let kill = async () => {};
  const start = async () => {
    const server = spawn('iceberg-catalog', args, {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, ...options.env },
    });
    const ended = new Promise<void>((resolve) => server.once('close', () => resolve()));
    kill = () => {
      server.kill('SIGKILL');
      return ended;
    };
    const lines = createInterface({ input: server.stdout });
    await new Promise<void>((resolve, reject) => {
      lines.on('line', (line) => line === 'ready' && resolve());
      server.once('error', reject);
      server.once('exit', () => reject(new Error('The catalog did not start')));
    });
  };
  await start();
  return {
    uri: `http://127.0.0.1:${claim.ports[0]}`,
    kill: () => kill(),
    start,
    async stop() {
      await kill();
      claim.release();
    },
  };
}

/** The last line that a program prints. */
export async function lineOf(program: 'iceberg-engine' | 'iceberg-read', ...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(program, args);
  return stdout.trim().split('\n').at(-1)!;
}
