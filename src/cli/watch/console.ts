/** `flotilla console`. The server is a separate bundle, so that other commands do not load it. */
import { createRequire } from 'node:module';
import { type Command, InvalidArgumentError } from 'commander';
import { addConnectionOptions, type ConnectionOptions } from '../connection-options.ts';
import { positiveNumber, wholeNumber } from '../option-values.ts';
import { print, style } from '../terminal.ts';

export interface ConsoleOptions extends ConnectionOptions {
  readonly host: string;
  readonly port: number;
  readonly url?: readonly URL[];
  readonly name?: string;
  /** False with `--no-login`. */
  readonly login?: boolean;
  readonly readOnly: boolean;
  readonly stuckAfter: number;
}

export interface RunningConsole {
  /** It ends with a token if the console needs one. */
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
  addConnectionOptions(program.command('console').description('run the web console'))
    .option('--host <ADDRESS>', 'address to listen on', host)
    .option('--port <PORT>', 'port to listen on; 0 picks a free one', wholeNumber(0, 65_535), port)
    .option('--url <URL>', 'public URL of the console, such as that of a proxy (repeatable)', collectUrl)
    .option('--no-login', 'let everyone who can reach the console use it, and its client certificate')
    .option('--name <NAME>', 'cluster name to display')
    .option('--read-only', 'disable all actions that change the cluster', readOnly)
    .option(
      '--stuck-after <SECONDS>',
      'how long a record may wait without a commit before its group counts as stuck',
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
  throw new InvalidArgumentError('Expected a URL without a path, such as https://console.example.com.');
}
