/** `flotilla console`. Its server is a bundle of its own, so that no other command has to load it. */
import { createRequire } from 'node:module';
import { type Command, InvalidArgumentError } from 'commander';
import { addConnectionOptions, type ConnectionOptions } from './connection-options.ts';
import { positiveNumber, wholeNumber } from './option-values.ts';
import { print, style } from './terminal.ts';

export interface ConsoleOptions extends ConnectionOptions {
  readonly host: string;
  readonly port: number;
  readonly url?: readonly URL[];
  readonly name?: string;
  readonly readOnly: boolean;
  readonly stuckAfter: number;
}

export interface RunningConsole {
  readonly url: string;
  readonly warning: string | undefined;
  close(): void;
}

export interface ConsoleBundle {
  serveConsole(options: ConsoleOptions): Promise<RunningConsole>;
}

export const CONSOLE_DEFAULTS = { host: '127.0.0.1', port: 8092, readOnly: false, stuckAfter: 60 };

export function addConsoleCommand(program: Command): void {
  const { host, port, readOnly, stuckAfter } = CONSOLE_DEFAULTS;
  addConnectionOptions(
    program.command('console').description('serves web pages that show the cluster, its records and its groups'),
  )
    .option('--host <ADDRESS>', 'where to listen', host)
    .option('--port <PORT>', 'where to listen; 0 takes a free one', wholeNumber(0, 65_535), port)
    .option('--url <URL>', 'an address with a name under which browsers reach it, several times if need be', collectUrl)
    .option('--name <NAME>', 'what the pages call the cluster')
    .option('--read-only', 'nothing can be changed through it', readOnly)
    .option(
      '--stuck-after <SECONDS>',
      'how long a record may wait without a commit before its group is stuck',
      positiveNumber,
      stuckAfter,
    )
    .action(async (options: ConsoleOptions) => {
      const { serveConsole } = createRequire(import.meta.url)('./serve-console.cjs') as ConsoleBundle;
      const { url, warning, close } = await serveConsole(options);
      print(`The console is at ${style('bold', url)}`);
      if (warning !== undefined) print(style('yellow', warning));
      for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, close);
    });
}

function collectUrl(text: string, previous: readonly URL[] = []): URL[] {
  if (/^https?:\/\/[^/]+\/?$/.test(text) && URL.canParse(text)) return [...previous, new URL(text)];
  throw new InvalidArgumentError('An address without a path is needed, such as https://console.example.com.');
}
