import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished } from 'vitest';

export interface RunningScript {
  /** Standard output and standard error so far. */
  output(): string;
  /** Expects this exit code, and resolves to the output. */
  ends(exitCode?: number): Promise<string>;
}

/** The script ends at its first command that fails, or with the test. */
export function startScript(script: string, cwd: string, env: NodeJS.ProcessEnv): RunningScript {
  const child = spawn('bash', ['-e', '-o', 'pipefail', '-c', script], { cwd, env, detached: true });
  child.stdin.end();
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text) => (output += text));
  const closed = once(child, 'close');
  onTestFinished(() => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, 'SIGKILL');
  });
  return {
    output: () => output,
    async ends(exitCode = 0) {
      await closed;
      expect(child.exitCode, `${script}\n${output}`).toBe(exitCode);
      return output;
    },
  };
}
