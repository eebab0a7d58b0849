/** Runs user-supplied shell commands. */
import { exec, spawn } from 'node:child_process';
import { promisify } from 'node:util';

/** Inherits stdio. Rejects if the command fails. */
export function runShell(command: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, { shell: true, stdio: 'inherit' });
    child.once('error', reject);
    child.once('exit', (code, signal) => {
      if (code === 0) resolve();
      else reject(new Error(`${command} ended with ${signal ?? `exit code ${code}`}`));
    });
  });
}

/** Resolves to stdout. Rejects if the command fails. */
export async function readShell(command: string): Promise<string> {
  return (await promisify(exec)(command)).stdout;
}

/** Quotes for the platform's shell. A path on Windows contains no double quote. */
export function quotePath(path: string, platform: NodeJS.Platform = process.platform): string {
  return platform === 'win32' ? `"${path}"` : `'${path.replaceAll("'", `'\\''`)}'`;
}
