import { basename } from 'node:path';

/** How each package manager runs a command that is installed in a project, and so is not on the PATH. */
const RUNNERS: Readonly<Record<string, string>> = { npm: 'npx ', pnpm: 'pnpm ', yarn: 'yarn ', bun: 'bun run ' };

/** How the user started this program, so that a suggested command works when it is pasted. */
export function typedCommand({ argv, env }: Pick<NodeJS.Process, 'argv' | 'env'> = process): string {
  if (basename(argv[1] ?? '') === 'cluster.js') return './cluster.sh';
  const [manager = ''] = (env.npm_config_user_agent ?? '').split('/');
  return `${RUNNERS[manager] ?? ''}flotilla local`;
}
