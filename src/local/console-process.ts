/** Manages the console process of a local cluster. A console failure never fails a command. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CONSOLE_DEFAULTS, type ConsoleOptions } from '../cli/watch/console.ts';
import { builtProgram } from '../node/built-program.ts';
import type { ClusterFiles } from './cluster-files.ts';
import { findProcess, inspectProcess, presenceFile } from './process-identity.ts';
import { REMOVAL, spawnDetached } from './spawn-detached.ts';

const PROGRAM = builtProgram('local-console.js');
/** The last of the cluster's 300 ports, so that it cannot collide with the next cluster. */
const PORT_OFFSET = 299;
const START_TIMEOUT_MS = 15_000;
const ANSWER_TIMEOUT_S = 15;

export class ConsoleProcess {
  readonly #files: ClusterFiles;
  /** The identity of the process, and on a second line its address. */
  readonly #pidFile: string;
  readonly #logFile: string;
  #loaded: ChildProcess | undefined;

  constructor(files: ClusterFiles) {
    this.#files = files;
    this.#pidFile = join(files.directory, 'console.pid');
    this.#logFile = join(files.directory, 'console.log');
  }

  live(): { pid: number; url: string } | undefined {
    if (!existsSync(this.#pidFile)) return undefined;
    const [identity = '', url = ''] = readFileSync(this.#pidFile, 'utf8').split('\n');
    const found = findProcess(identity, this.#pidFile);
    return found && { pid: found.pid, url };
  }

  /** Starts a process that waits for {@link start}. It exits with this one if that is never called. */
  load(): void {
    if (this.#loaded !== undefined || this.live() !== undefined) return;
    try {
      this.#loaded = this.#spawn();
    } catch {
      // start() tries again, and reports the failure.
    }
  }

  /** Starts the console unless it is running. Returns its URL, or a pointer to its log on failure. */
  async start(): Promise<string> {
    return this.live()?.url ?? this.#serve().catch(() => `did not start, see ${this.#logFile}`);
  }

  /** SIGKILL is safe, because the console has no state to save. */
  stop(): void {
    const live = this.live();
    if (live !== undefined) process.kill(live.pid, 'SIGKILL');
    rmSync(this.#pidFile, { force: true });
  }

  wipe(): void {
    this.stop();
    for (const file of [presenceFile(this.#pidFile), this.#logFile]) rmSync(file, REMOVAL);
  }

  #spawn(): ChildProcess {
    const options = { pidFile: this.#pidFile, logFile: this.#logFile, cwd: '/', hasChannel: true };
    const child = spawnDetached([PROGRAM, this.#pidFile], options);
    // A process that could not be started is not connected, which fails #serve.
    child.on('error', () => undefined);
    child.unref();
    child.channel?.unref();
    return child;
  }

  async #serve(): Promise<string> {
    const files = this.#files;
    const options: ConsoleOptions = {
      ...CONSOLE_DEFAULTS,
      port: files.port + PORT_OFFSET,
      bootstrapServer: files.ids.map((id) => files.kafkaEndpoint(id)),
      timeout: ANSWER_TIMEOUT_S,
      // For the certificate and the mechanism: the console never uses the password in it.
      commandConfig: files.secure?.adminConfig,
    };
    const child = this.#loaded ?? this.#spawn();
    try {
      const signal = AbortSignal.timeout(START_TIMEOUT_MS);
      const response = Promise.race([once(child, 'message', { signal }), once(child, 'exit')]);
      child.ref();
      child.send(options);
      const [url] = await response;
      if (typeof url !== 'string') throw new Error('The console exited');
      writeFileSync(this.#pidFile, `${inspectProcess(child.pid!, this.#pidFile)?.identity}\n${url}`);
      return url;
    } finally {
      if (child.connected) child.disconnect();
      child.unref();
    }
  }
}
