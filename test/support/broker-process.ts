/** A broker in a child process, which a test can stop and kill. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { ALLOCATOR_ENVIRONMENT } from '../../src/node/tuning/allocator-environment.ts';
import { builtFile, ROOT } from './build.ts';
import { until } from './until.ts';

export const MAIN = join(ROOT, 'src/bin/main.ts');
export const FROM_SOURCES = [process.execPath, '--import', 'tsx', MAIN];
/** It starts many times faster than the sources, but needs `build()`. */
export const BUILT = [process.execPath, builtFile('flotilla-broker.cjs')];
/** Compiling the sources takes most of this on a busy machine. */
const TIMEOUT_MS = 120_000;
/** Benchmarks time a start by polling. */
const POLL_MS = 10;

export interface Program {
  /** The words before the properties file. */
  readonly command: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
  /** Runs it like a service: in a session of its own, and in the folder of its properties file. */
  readonly detached?: boolean;
}

export function withFewThreads(command: readonly string[], variables: NodeJS.ProcessEnv = {}): Program {
  return { command, env: { ...process.env, UV_THREADPOOL_SIZE: '4', ...variables } };
}

/** The settings of cluster.sh. The scheduler divides the CPU among sessions, so each broker gets its own. */
export function asInProduction(command: readonly string[]): Program {
  const env = { ...ALLOCATOR_ENVIRONMENT, ...process.env, UV_THREADPOOL_SIZE: '24', NODE_ENV: 'production' };
  return { command, env, detached: true };
}

export class BrokerProcess {
  output = '';
  /** Undefined until the process, and any brokers that it supervises, have closed their output. */
  exitCode: number | null | undefined;
  readonly propertiesFile: string;
  readonly child: ChildProcessWithoutNullStreams;
  readonly #isDetached: boolean;

  constructor(propertiesFile: string, { command: [file, ...args], env, detached = false }: Program) {
    this.propertiesFile = propertiesFile;
    this.#isDetached = detached;
    this.child = spawn(file!, [...args, propertiesFile], {
      env,
      detached,
      cwd: detached ? dirname(propertiesFile) : '.',
    });
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.output += text;
      });
    }
    this.child.on('close', (code) => {
      this.exitCode = code;
    });
  }

  get pid(): number {
    return this.child.pid!;
  }

  get lastLine(): string {
    return this.output.trim().split('\n').at(-1) ?? '';
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  /** Resolves to the exit code. SIGKILL hits a detached supervisor and its brokers in the same instant. */
  end(signal: NodeJS.Signals, timeoutMs?: number): Promise<number | null> {
    const isRunning = this.child.exitCode === null && this.child.signalCode === null;
    if (isRunning) process.kill(this.#isDetached && signal === 'SIGKILL' ? -this.pid : this.pid, signal);
    return this.ended(timeoutMs);
  }

  async ended(timeoutMs = TIMEOUT_MS): Promise<number | null> {
    if (this.exitCode !== undefined) return this.exitCode;
    const [code] = await once(this.child, 'close', { signal: AbortSignal.timeout(timeoutMs) }).catch((cause) => {
      throw new Error(`A process of ${this.propertiesFile} is still running`, { cause });
    });
    return code;
  }

  /** A supervisor's `count` includes every start of each of its brokers. */
  serves(count = 1): Promise<void> {
    return this.until(() => this.output.split('Serving clients').length > count);
  }

  /** Rejects if the process ends first. */
  until(condition: () => boolean | Promise<boolean>): Promise<void> {
    const holds = (): boolean | Promise<boolean> => {
      if (this.exitCode !== undefined) throw new Error(`The broker ended: ${this.output}`);
      return condition();
    };
    return until(holds, TIMEOUT_MS, POLL_MS);
  }
}
