/** What `flotilla-broker` is asked for. */
import { parseArgs } from 'node:util';

export const USAGE = `Usage: flotilla-broker [--check | --ready] FILE.properties

Runs one broker, configured by a properties file (see docs/configuration.md).
With brokers.per.host, it runs several and restarts those that exit (see docs/hosts.md).
The word "container" in place of the file also reads KAFKA_* variables (see docs/containers.md).

  --check    validates the file without starting the broker
  --ready    exits with 0 if the running broker is ready, and otherwise with 1
  --version  prints the version
  --help     prints this help

Signals: TERM, INT and QUIT stop it gracefully, HUP reloads log.level and changed certificates.
Exit codes: 0 after a graceful stop, 1 after a failure, 2 if it cannot start with this configuration.
`;

export type Command =
  | { readonly kind: 'run' | 'check' | 'ready'; readonly path: string }
  | { readonly kind: 'help' | 'version' }
  | { readonly kind: 'refused'; readonly reason: string };

export function parseCommandLine(args: readonly string[]): Command {
  const flag = { type: 'boolean', default: false } as const;
  try {
    const { values, positionals } = parseArgs({
      args: [...args],
      allowPositionals: true,
      options: { help: { ...flag, short: 'h' }, version: { ...flag, short: 'v' }, check: flag, ready: flag },
    });
    if (values.help) return { kind: 'help' };
    if (values.version) return { kind: 'version' };
    const [path, ...rest] = positionals;
    if (values.check && values.ready) return { kind: 'refused', reason: 'Only one of --check and --ready is allowed' };
    const kind = (['check', 'ready'] as const).find((name) => values[name]) ?? 'run';
    if (path !== undefined && rest.length === 0) return { kind, path };
    return {
      kind: 'refused',
      reason: path === undefined ? 'The properties file is missing' : 'Only one properties file is allowed',
    };
  } catch (error) {
    return { kind: 'refused', reason: (error as Error).message };
  }
}
