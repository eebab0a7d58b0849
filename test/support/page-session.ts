import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { ROOT } from './build.ts';
import type { ScriptCluster } from './script-cluster.ts';

export const PATIENTLY = { timeout: 150_000, interval: 500 };

export interface RunningCommand {
  /** Standard output and standard error so far. */
  output(): string;
  readonly exitCode: Promise<number | null>;
  /** Presses Ctrl-C, and waits for the command to end. */
  interrupt(): Promise<void>;
  kill(): Promise<void>;
}

export interface PageCommand {
  /** The output that the page shows. */
  readonly shown: string;
  start(): RunningCommand;
  run(): Promise<string>;
  /** Expects the exit code 1. */
  runFailing(): Promise<string>;
  runAsShown(expectedExitCode?: number): Promise<void>;
}

/**
 * Runs the `$` lines of a manual page in bash, in a scratch directory that stands in for the reader's clone. A code
 * block that follows "as `FILE`:" is saved there. The test fails if it ends before it has taken every command.
 */
export class PageSession {
  readonly directory = mkdtempSync(join(tmpdir(), 'flotilla-page-'));
  readonly #cluster: ScriptCluster;
  readonly #left: { command: string; shown: string }[];
  #alias = `alias flotilla="node '${ROOT}/dist/src/flotilla.cjs'"`;

  constructor(page: string, cluster: ScriptCluster, adapt = (text: string) => text) {
    this.#cluster = cluster;
    const text = adapt(readFileSync(join(ROOT, 'docs', page), 'utf8')).replace(
      /(?<=127\.0\.0\.1:)9[0-2]9[2-4]\b/g,
      (port) => `${cluster.port + Number(port) - 9092}`,
    );
    this.#left = [...text.matchAll(/^\$ (.*)\n([\s\S]*?)(?=^\$ |^```)/gm)].map(([, command, shown]) => ({
      command: command!,
      shown: shown!,
    }));
    for (const [, name, content] of text.matchAll(/\sas\s`([\w.-]+)`:\n\n```\w+\n(.*?)```/gs)) {
      writeFileSync(join(this.directory, name!), content!);
    }
    for (const name of ['dist', 'node_modules']) symlinkSync(join(ROOT, name), join(this.directory, name));
    writeFileSync(join(this.directory, 'cluster.sh'), `#!/bin/sh\nexec '${ROOT}/cluster.sh' "$@"\n`, { mode: 0o755 });
    onTestFinished(() => {
      rmSync(this.directory, { recursive: true });
      expect(this.#left.map(({ command }) => command)).toEqual([]);
    });
  }

  /** Takes the page's next command, which must contain `words`. */
  next(words: string): PageCommand {
    if (this.#left[0]?.command.startsWith('alias ')) this.#alias = this.#left.shift()!.command;
    expect(this.#left[0]?.command).toContain(words);
    const { command, shown } = this.#left.shift()!;
    const run = async (expectedExitCode = 0): Promise<string> => {
      const { exitCode, output } = this.#start(command);
      expect(await exitCode, `${command}\n${output()}`).toBe(expectedExitCode);
      return output();
    };
    return {
      shown,
      run: () => run(),
      runFailing: () => run(1),
      start: () => this.#start(command),
      runAsShown: async (exitCode) => expect((await run(exitCode)).trim(), command).toBe(shown.trim()),
    };
  }

  #start(command: string): RunningCommand {
    const child = spawn('bash', ['-O', 'expand_aliases', '-o', 'pipefail', '-c', `${this.#alias}\n${command}`], {
      cwd: this.directory,
      env: this.#cluster.environment,
      stdio: ['ignore', 'pipe', 'pipe'],
      // Gives it a process group, so that a signal reaches the shell's children too.
      detached: true,
    });
    const chunks: string[] = [];
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text) => chunks.push(text));
    const exitCode = once(child, 'close').then(() => child.exitCode);
    const end = async (signal: NodeJS.Signals): Promise<void> => {
      if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, signal);
      await exitCode;
    };
    onTestFinished(() => end('SIGKILL'));
    return { output: () => chunks.join(''), exitCode, interrupt: () => end('SIGINT'), kill: () => end('SIGKILL') };
  }
}
