/**
 * Ports for test brokers, which must be known before the brokers start. A test claims a block by listening on its first
 * port, so that concurrent runs avoid the rest. Otherwise a client could reach a broker of another run, which has
 * topics with the same names.
 */
import { createServer, type Server } from 'node:net';

const FIRST = 23_300;
const BLOCK = 30;
const BLOCKS = 23;

export interface ClaimedPorts {
  readonly ports: readonly number[];
  release(): void;
}

let next = Math.floor(Math.random() * BLOCKS);

export async function claimPorts(count: number): Promise<ClaimedPorts> {
  if (count >= BLOCK) throw new Error(`A test gets up to ${BLOCK - 1} ports, not ${count}`);
  for (let tried = 0; tried < BLOCKS; tried++) {
    next = (next + 1) % BLOCKS;
    const first = FIRST + next * BLOCK;
    const claim = await claimPort(first);
    if (claim !== undefined)
      return { ports: Array.from({ length: count }, (_, index) => first + 1 + index), release: () => claim.close() };
  }
  throw new Error(`All ports from ${FIRST} to ${FIRST + BLOCKS * BLOCK - 1} are claimed by other tests`);
}

export function claimPort(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', () => resolve(undefined));
    server.listen(port, '127.0.0.1', () => resolve(server.unref()));
  });
}
