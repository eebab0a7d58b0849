/** A broker in a child process, which a test can stop and kill. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './script-cluster.ts';
import { until } from './until.ts';

const MAIN = join(ROOT, 'src/bin/main.ts');
/** Compiling the sources takes most of this on a busy machine. */
const START_MS = 120_000;

/** The built broker, which starts many times faster than its sources. cluster.sh builds what is out of date. */
export function builtProgram(): string[] {
  execFileSync(join(ROOT, 'cluster.sh'), ['--help'], {
    stdio: 'pipe',
    env: { ...process.env, FLOTILLA_NO_INSTALL: '1' },
  });
  return [join(ROOT, 'dist/src/flotilla-broker.cjs')];
}

export class BrokerProcess {
  output = '';
  exitCode: number | null | undefined;
  readonly #child: ChildProcess;

  /** `program` has the arguments of Node before the file. */
  constructor(propertiesFile: string, environment: NodeJS.ProcessEnv = {}, program = ['--import', 'tsx', MAIN]) {
    this.#child = spawn(process.execPath, [...program, propertiesFile], {
      env: { ...process.env, UV_THREADPOOL_SIZE: '4', ...environment },
    });
    for (const stream of [this.#child.stdout!, this.#child.stderr!]) {
      stream.setEncoding('utf8');
      stream.on('data', (text: string) => {
        this.output += text;
      });
    }
    this.#child.on('close', (code) => {
      this.exitCode = code;
    });
  }

  /** Writes `properties` into `file` and starts a broker with it. */
  static start(
    file: string,
    properties: Readonly<Record<string, string | number>>,
    environment: NodeJS.ProcessEnv = {},
    program?: string[],
  ): BrokerProcess {
    const lines = Object.entries(properties).map(([name, value]) => `${name}=${value}\n`);
    writeFileSync(file, lines.join(''));
    return new BrokerProcess(file, environment, program);
  }

  get pid(): number {
    return this.#child.pid!;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  async ended(): Promise<number | null> {
    await until(() => this.exitCode !== undefined, START_MS);
    return this.exitCode!;
  }

  async serves(): Promise<void> {
    await until(() => {
      if (this.exitCode !== undefined) throw new Error(`The broker ended: ${this.output}`);
      return this.output.includes('Serving clients');
    }, START_MS);
  }

  get lastLine(): string {
    return this.output.trim().split('\n').at(-1) ?? '';
  }
}
