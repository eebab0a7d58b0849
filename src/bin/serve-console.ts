/** The console on a real machine. */

import { fileURLToPath } from 'node:url';
import { type ListenerSecurity, readListenerSecurity } from '../cli/client-properties.ts';
import { createClient } from '../cli/connection-options.ts';
import { print } from '../cli/terminal.ts';
import type { ConsoleOptions, RunningConsole } from '../cli/watch/console.ts';
import { createApp } from '../console/server/create-app.ts';
import { type LoginMethod, Sessions } from '../console/server/sessions.ts';
import { readSite, serveSite } from '../node/http/serve-site.ts';
import { nodeRandom } from '../node/node-random.ts';
import { nodeClock, nodeTimers } from '../node/node-time.ts';
import { holdProgramFiles } from '../node/program-files.ts';
import { formatEndpoint } from '../std/format-endpoint.ts';
import { isLoopback } from '../std/is-loopback.ts';

export async function serveConsole(options: ConsoleOptions): Promise<RunningConsole> {
  holdProgramFiles(['parse-schema.cjs']);
  const { commandConfig, host, readOnly, url: urls = [] } = options;
  const { mechanism, tls } = commandConfig ? readListenerSecurity(commandConfig) : {};
  const sessions = new Sessions({
    method: loginMethod(options, { mechanism, tls }),
    connect: (login, timeoutMs) =>
      createClient(
        { ...options, timeout: timeoutMs / 1000 },
        { tls, credentials: login && { ...login, mechanism: mechanism! } },
      ),
    timeoutMs: options.timeout * 1000,
    stuckAfterMs: options.stuckAfter * 1000,
    timers: nodeTimers,
    random: nodeRandom,
  });
  const bootstrapServer = formatEndpoint(options.bootstrapServer[0]!);
  const app = createApp({
    settings: { name: options.name ?? bootstrapServer, bootstrapServer, isReadOnly: readOnly },
    sessions,
    timers: nodeTimers,
    urls,
    files: readSite(fileURLToPath(new URL('console-site', import.meta.url))),
    log: (entry) => print(JSON.stringify({ time: new Date(nodeClock.wallMs()), ...entry })),
  });
  const server = await serveSite(app.fetch, options).catch(({ code }: NodeJS.ErrnoException) => {
    const problem =
      code === 'EADDRINUSE'
        ? 'is in use: choose another --port'
        : `cannot be listened on (${code}): check --host and --port`;
    throw new Error(`${formatEndpoint(options)} ${problem}`);
  });
  sessions.start();
  const origin = urls[0]?.origin ?? `http://${formatEndpoint({ host, port: server.port })}`;
  const isExposed = mechanism !== undefined && !isLoopback(host);
  return {
    url: sessions.linkToken === undefined ? origin : `${origin}/#token=${sessions.linkToken.reveal()}`,
    warning: isExposed ? 'Passwords reach it unencrypted, unless it is reachable only through a TLS proxy' : undefined,
    close() {
      server.close();
      sessions.close();
    },
  };
}

/** A console lends its visitors its certificate, and its place in the network if other machines can reach it. */
function loginMethod({ login, host, url = [] }: ConsoleOptions, { mechanism, tls }: ListenerSecurity): LoginMethod {
  if (mechanism !== undefined) {
    if (login === false) throw new Error('With SASL, each user logs in with a password. Remove --no-login');
    return 'password';
  }
  const lendsAccess = tls?.cert !== undefined || !isLoopback(host) || url.length > 0;
  return lendsAccess && login !== false ? 'token' : 'none';
}
