/** Finds ports for an extra cluster that does not collide with the user's. */
import { createServer } from 'node:net';
import { PORT_OFFSETS } from './cluster-files.ts';

const PORT_FIRST = 21_092;
const PORT_STEP = 1000;
/** The start of Linux's ephemeral port range, where a client could take a broker's port during a restart. */
export const CLIENT_PORT_FIRST = 32_768;

/** A FLOTILLA_PORT for which all ports of `nodes` brokers are free. Rejects if there is none. */
export async function findFreePort(nodes: number): Promise<number> {
  for (let port = PORT_FIRST; port + PORT_STEP <= CLIENT_PORT_FIRST; port += PORT_STEP)
    if (await isFree(port, nodes)) return port;
  throw new Error(
    `No free range of ports between ${PORT_FIRST} and ${CLIENT_PORT_FIRST} was found for another cluster`,
  );
}

async function isFree(port: number, nodes: number): Promise<boolean> {
  for (const offset of Object.values(PORT_OFFSETS)) {
    for (let i = 0; i < nodes; i++) if (!(await canListen(port + offset + i))) return false;
  }
  return true;
}

export function canListen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
