/** What `flotilla-broker` is asked for. */
import { parseArgs } from 'node:util';

export const USAGE = `Usage: flotilla-broker [--check] FILE.properties

Runs one broker, configured by a file of properties (docs/configuration.md lists them).

  --check    says what is wrong with the file, and starts nothing
  --version  prints the version
  --help     prints this

Signals: TERM, INT and QUIT stop it gracefully, HUP reads log.level and changed certificates again.
Exit codes: 0 after a graceful stop, 1 if something broke while it ran, 2 if it must not start as it is configured.
`;

export type Command =
  | { readonly kind: 'run' | 'check'; readonly path: string }
  | { readonly kind: 'help' | 'version' }
  | { readonly kind: 'refused'; readonly reason: string };

export function parseCommandLine(args: readonly string[]): Command {
  const flag = { type: 'boolean', default: false } as const;
  try {
    const { values, positionals } = parseArgs({
      args: [...args],
      allowPositionals: true,
      options: { help: { ...flag, short: 'h' }, version: { ...flag, short: 'v' }, check: flag },
    });
    if (values.help) return { kind: 'help' };
    if (values.version) return { kind: 'version' };
    const [path, ...rest] = positionals;
    if (path !== undefined && rest.length === 0) return { kind: values.check ? 'check' : 'run', path };
    return { kind: 'refused', reason: path === undefined ? 'No file is given' : 'Several files are given' };
  } catch (error) {
    return { kind: 'refused', reason: (error as Error).message };
  }
}
