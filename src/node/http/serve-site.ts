/** Loads and serves a web application. */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import { getRequestListener } from '@hono/node-server';
import { bindHost } from '../net/addresses.ts';

const CONNECTIONS_MAX = 1024;

/** Reads all files up front, so that a package upgrade does not affect a running server. */
export function readSite(directory: string): Map<string, string> {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((path) => extname(path) !== '');
  return new Map(paths.map((path) => [path, readFileSync(join(directory, path), 'utf8')]));
}

export async function serveSite(
  answer: (request: Request) => Response | Promise<Response>,
  { host, port }: { readonly host: string; readonly port: number },
): Promise<{ port: number; close(): void }> {
  const server = createServer({ requestTimeout: 30_000, headersTimeout: 10_000 }, getRequestListener(answer));
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen(port, bindHost(host)), 'listening');
  return { port: (server.address() as AddressInfo).port, close: () => server.close().closeAllConnections() };
}
