import { type Command, CommanderError } from 'commander';
import { printError, progress } from '../cli/terminal.ts';
import { messageOf } from '../std/message-of.ts';

/** Runs a command line as this process. A failure prints one message and sets the exit code. */
export function runProgram(program: Command): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // `flotilla topics list | head` has what it wanted.
    if (error.code === 'EPIPE') return;
    const isFull = error.code === 'ENOSPC' || error.code === 'EDQUOT';
    const reason = isFull ? 'its disk is full. Free some space, or write to another disk' : error.message;
    printError(`${program.name()}: The output is incomplete: ${reason}`);
    // At once, so that a consumer commits no offset for records that were not written.
    process.exit(1);
  });
  program.parseAsync().catch((error: unknown) => {
    process.exitCode = error instanceof CommanderError ? error.exitCode : 1;
    if (error instanceof CommanderError) return;
    progress('');
    printError(`${program.name()}: ${messageOf(error)}`);
  });
}
