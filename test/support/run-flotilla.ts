import { vi } from 'vitest';
import { createProgram } from '../../src/cli/program.ts';

/** Runs `flotilla` in this process, and returns its output and exit code. The command's error has the output too. */
export async function runFlotilla(
  { bootstrap }: { readonly bootstrap: readonly string[] },
  ...args: readonly string[]
): Promise<{ readonly output: string; readonly code: number }> {
  let output = '';
  const write = vi.spyOn(process.stdout, 'write').mockImplementation((text, done?: unknown) => {
    output += String(text);
    if (typeof done === 'function') done();
    return true;
  });
  try {
    await createProgram(() => {}).parseAsync([...args, '--bootstrap-server', bootstrap.join()], { from: 'user' });
    return { output, code: Number(process.exitCode ?? 0) };
  } catch (error) {
    throw Object.assign(error as Error, { output });
  } finally {
    write.mockRestore();
    // The command's exit code must not become that of the test process.
    process.exitCode = undefined;
  }
}

/** Runs `flotilla` with `--json`, and parses its output. */
export async function flotillaJson<Answer = Record<string, unknown>>(
  cluster: { readonly bootstrap: readonly string[] },
  ...args: readonly string[]
): Promise<Answer> {
  return JSON.parse((await runFlotilla(cluster, ...args, '--json')).output) as Answer;
}
