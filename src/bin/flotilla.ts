/** What `flotilla` starts as a process. */
import { createRequire } from 'node:module';
import { CommanderError } from 'commander';
import { createProgram } from '../cli/program.ts';
import { printError } from '../cli/terminal.ts';

/** A program of its own, which decides how this process ends. */
function runBroker(...args: readonly string[]): void {
  process.argv.splice(2, Number.POSITIVE_INFINITY, ...args);
  createRequire(import.meta.url)('./flotilla-broker.cjs');
}

process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  // `flotilla topics list | head` has what it wanted.
  if (error.code !== 'EPIPE') throw error;
});

createProgram(runBroker)
  .parseAsync()
  .catch((error: unknown) => {
    process.exitCode = error instanceof CommanderError ? error.exitCode : 1;
    if (!(error instanceof CommanderError)) printError(`flotilla: ${(error as Error).message}`);
  });
