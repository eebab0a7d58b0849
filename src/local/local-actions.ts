import type { LocalActions } from '../cli/local.ts';
import { makeCerts } from './certs.ts';
import { parseId, parseNodes, parseProperties } from './cluster-files.ts';
import { kill, pause, restart, resume, start, stop, wipe } from './lifecycle.ts';
import { logs } from './logs.ts';
import { runDemo } from './run-demo.ts';
import { scrub } from './scrub.ts';
import { status } from './status.ts';

export const LOCAL_ACTIONS: LocalActions = {
  start: (properties, options) =>
    start({
      nodes: options.nodes === undefined ? undefined : parseNodes(options.nodes),
      properties: parseProperties(properties),
      keepsLevel: options.keepLevel,
      secure: options.secure,
      hasConsole: options.console,
    }),
  kill: (ids) => kill(parseIds(ids)),
  pause: (ids) => pause(parseIds(ids)),
  resume: (ids) => resume(parseIds(ids)),
  restart: (id) => restart(parseId(id)),
  stop: (ids) => stop(parseIds(ids)),
  status,
  scrub,
  logs: (id) => logs(parseId(id)),
  wipe,
  certs: (brokers, { client, out }) =>
    process.stdout.write(makeCerts({ brokers, clients: client.split(','), directory: out })),
  demo: runDemo,
};

function parseIds(texts: readonly string[]): number[] {
  return [...new Set(texts.map(parseId))];
}
