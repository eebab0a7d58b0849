/** A versitygw bucket on a small private disk. It can go down, change its credentials or fill up. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { accepts } from '../support/accepts.ts';
import { PrivateDisk } from './private-disk.ts';
import { type ServerProcess, startServer } from './server-process.ts';
import { VERSITYGW_KEYS } from './versitygw.ts';

export const BUCKET = 'lake';
const DISK_BYTES = 256 * 2 ** 20;

export class BreakableBucket {
  readonly endpoint: string;
  readonly #port: number;
  readonly #folder: string;
  readonly #disk: PrivateDisk;
  #server: ServerProcess | undefined;

  static async start(port: number): Promise<BreakableBucket> {
    const folder = mkdtempSync(join(tmpdir(), 'flotilla-bucket-'));
    const bucket = new BreakableBucket(port, folder, await PrivateDisk.mount(folder, DISK_BYTES));
    bucket.#disk.run(`mkdir "$0/${BUCKET}"`);
    await bucket.startServer();
    return bucket;
  }

  private constructor(port: number, folder: string, disk: PrivateDisk) {
    this.#port = port;
    this.#folder = folder;
    this.#disk = disk;
    this.endpoint = `http://127.0.0.1:${port}`;
  }

  async startServer({ secret = VERSITYGW_KEYS.secretAccessKey } = {}): Promise<void> {
    const command = ['versitygw', '--port', `127.0.0.1:${this.#port}`, '--quiet', 'posix', this.#folder];
    this.#server = await startServer(this.#disk.inside(...command).flat(), () => accepts(this.#port), {
      env: { ...process.env, ROOT_ACCESS_KEY: VERSITYGW_KEYS.accessKeyId, ROOT_SECRET_KEY: secret },
    });
  }

  async stopServer(): Promise<void> {
    await this.#server?.stop();
  }

  fill(): void {
    this.#disk.run('cat /dev/zero > "$0/filler" 2> /dev/null || true');
  }

  makeSpace(): void {
    this.#disk.run('rm "$0/filler"');
  }

  async close(): Promise<void> {
    await this.stopServer();
    await this.#disk.close();
    rmSync(this.#folder, { recursive: true });
  }
}
