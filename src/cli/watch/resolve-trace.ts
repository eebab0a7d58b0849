import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import type { Command } from 'commander';
import { openInput } from '../../node/open-input.ts';
import { SourceMaps } from '../../node/source-maps.ts';
import { COMMIT, VERSION } from '../../std/version.ts';
import { print, printError } from '../terminal.ts';

export function addResolveTraceCommand(program: Command): void {
  program
    .command('resolve-trace')
    .description('rewrite the stack traces in a log to name the source files')
    .argument('[FILE]', 'the log, or - for standard input', '-')
    .action(resolveTrace);
}

async function resolveTrace(file: string): Promise<void> {
  const input = await openInput(file);
  const build = COMMIT === undefined ? VERSION : `${VERSION}, commit ${COMMIT}`;
  printError(`The positions are right only for traces of Flotilla ${build}`);
  const maps = new SourceMaps();
  try {
    const lines = createInterface({ input: Readable.from(input.chunks()), crlfDelay: Number.POSITIVE_INFINITY });
    for await (const line of lines) print(maps.resolve(line));
  } finally {
    await input.close();
  }
}
