import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { LocalActions } from '../cli/run/local.ts';
import { builtProgram } from '../node/built-program.ts';
import { makeCerts } from './certs.ts';
import { parseId, parseNodes, parseProperties } from './cluster-files.ts';
import { kill, pause, restart, resume, start, stop, wipe } from './lifecycle.ts';
import { logs } from './logs.ts';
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
  async certs(brokers, { client, out }) {
    process.stdout.write(await makeCerts({ brokers, clients: client.split(','), directory: out }));
  },
  demo: runDemo,
};

function parseIds(texts: readonly string[]): number[] {
  return [...new Set(texts.map(parseId))];
}

/** The demo is a program of its own: it drives `flotilla local` like a user. */
async function runDemo(): Promise<void> {
  // kafkajs sets a negative timeout, and adds a listener to a dead socket at each retry. Node warns about both.
  const quiet = ['TimeoutNegativeWarning', 'MaxListenersExceededWarning'].map((name) => `--disable-warning=${name}`);
  const child = spawn(process.execPath, [...quiet, builtProgram('local-demo.js')], { stdio: 'inherit' });
  // Ctrl-C reaches the child too; it cleans up and decides the exit code.
  process.on('SIGINT', () => {});
  process.on('SIGTERM', () => child.kill());
  const [code] = await once(child, 'exit');
  process.exitCode = code ?? 1;
}
