/** An S3 or catalog server that can be killed, frozen and restarted. It exits with the harness. */
import { type ChildProcess, spawn } from 'node:child_process';
import { accepts } from '../../support/accepts.ts';
import { pause } from '../clients/network.ts';
import { processState } from '../cluster/chaos-cluster.ts';

export interface LakeServerOptions {
  readonly name: string;
  readonly program: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** On loopback. */
  readonly port: number;
}

const START_TIMEOUT_MS = 60_000;

export class LakeServer {
  readonly #options: LakeServerOptions;
  readonly #end = (): void => void this.#process?.kill('SIGKILL');
  #process: ChildProcess | undefined;

  constructor(options: LakeServerOptions) {
    this.#options = options;
    process.on('exit', this.#end);
  }

  get name(): string {
    return this.#options.name;
  }

  /** Resolves when it accepts connections. */
  async start(): Promise<void> {
    const { name, program, args, env, port } = this.#options;
    if (await accepts(port)) throw new Error(`Port ${port} of the ${name} is taken`);
    const server = spawn(program, args, { env: { ...process.env, ...env }, stdio: ['ignore', 'ignore', 'inherit'] });
    this.#process = server;
    let hasEnded = false;
    for (const event of ['exit', 'error']) {
      server.once(event, () => {
        hasEnded = true;
      });
    }
    const deadlineMs = performance.now() + START_TIMEOUT_MS;
    while (!(await accepts(port))) {
      if (hasEnded || performance.now() > deadlineMs) throw new Error(`The ${name} did not start`);
      await pause(50);
    }
  }

  /** SIGKILL; resolves when it is gone. */
  async kill(): Promise<void> {
    const server = this.#process;
    this.#process = undefined;
    if (server === undefined || server.exitCode !== null || server.signalCode !== null) return;
    const ended = new Promise((resolve) => server.once('exit', resolve));
    server.kill('SIGKILL');
    await ended;
  }

  freeze(): void {
    this.#process?.kill('SIGSTOP');
  }

  get isFrozen(): boolean {
    return this.#process?.pid !== undefined && processState(this.#process.pid) === 'T';
  }

  thaw(): void {
    this.#process?.kill('SIGCONT');
  }

  async close(): Promise<void> {
    process.off('exit', this.#end);
    await this.kill();
  }
}
