import type { ServedCommand } from '../../src/admin-api/serve.ts';

/** Runs a command without a connection. */
export async function callCommand(server: { commands(): ServedCommand[] } | undefined, name: string, json: string) {
  const served = server?.commands().find(({ command }) => command.name === name);
  return served?.isHere?.('') === false ? ({ kind: 'elsewhere' } as const) : served?.run(json, '');
}
