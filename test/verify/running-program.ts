import { type ChildProcessWithoutNullStreams, type SpawnOptionsWithoutStdio, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { onTestFailed, onTestFinished } from 'vitest';

const SHOWN_CHARACTERS = 6_000;

/** A process that ends with the current test. If that fails, the end of its log is shown. */
export class RunningProgram {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;
  readonly #ended: Promise<unknown>;
  #log = '';

  constructor(command: string, args: readonly string[], options: SpawnOptionsWithoutStdio = {}) {
    this.#child = spawn(command, args, options);
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
    this.#ended = new Promise((resolve) => this.#child.once('close', resolve));
    this.#child.stderr.on('data', (text) => {
      this.#log = (this.#log + text).slice(-SHOWN_CHARACTERS);
    });
    // A write to a process that has just ended fails, and `nextLine` reports the end.
    this.#child.stdin.on('error', () => {});
    onTestFailed(() => console.error(`${command}: ${this.#log}`));
    onTestFinished(() => this.kill());
  }

  async nextLine(): Promise<string> {
    const { done, value } = await this.#lines.next();
    if (done) throw new Error(`${this.#child.spawnfile} ended`);
    return value;
  }

  writeLine(line: string): void {
    this.#child.stdin.write(`${line}\n`);
  }

  /** Resolves when the process has ended, to the end of its standard error. */
  async finalLog(): Promise<string> {
    await this.#ended;
    return this.#log;
  }

  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.#child.kill(signal);
    await this.#ended;
  }
}
