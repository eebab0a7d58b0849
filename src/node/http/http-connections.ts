/** Limits an HTTP server's connections. With Node's `maxConnections`, one client could lock out the health checks. */
import type { Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { ConnectionLimitObserver, ListenerConnections } from '../../std/network.ts';
import { plainAddress } from '../net/addresses.ts';

interface Connection {
  readonly socket: Socket;
  readonly host: string;
  readonly key: string;
  requests: number;
}

export class HttpConnections implements ListenerConnections {
  readonly max: number;
  /** The least recently used first. */
  readonly #connections = new Map<string, Connection>();
  readonly #counts = new Map<string, number>();
  #observer: ConnectionLimitObserver | undefined;

  constructor(server: Server, max: number) {
    this.max = max;
    server.on('connection', (socket) => this.#admit(socket));
    server.on('request', ({ socket }, response) => this.#noteRequest(socket, response));
  }

  hosts(): string[] {
    return Array.from(this.#connections.values(), ({ host }) => host);
  }

  observe(observer: ConnectionLimitObserver): void {
    this.#observer = observer;
  }

  #admit(socket: Socket): void {
    const connection = { socket, host: plainAddress(socket.remoteAddress ?? ''), key: keyOf(socket), requests: 0 };
    const former = this.#connections.get(connection.key);
    if (former !== undefined) this.#close(former);
    if (this.#connections.size >= this.max && !this.#makeRoomFor(connection.host)) {
      this.#observer?.rejected(connection.host);
      socket.destroy();
      return;
    }
    this.#connections.set(connection.key, connection);
    this.#counts.set(connection.host, this.#countOf(connection.host) + 1);
    socket.once('close', () => this.#close(connection));
  }

  #makeRoomFor(host: string): boolean {
    const most = Math.max(...this.#counts.values());
    const heaviest = [...this.#connections.values()].filter((each) => this.#countOf(each.host) === most);
    const mayInterrupt = most > 2 * (this.#countOf(host) + 1);
    const evicted = heaviest.find(({ requests }) => requests === 0) ?? (mayInterrupt ? heaviest.at(-1) : undefined);
    if (evicted === undefined) return false;
    this.#observer?.evicted();
    this.#close(evicted);
    return true;
  }

  #noteRequest(socket: Socket, response: ServerResponse): void {
    const connection = this.#connections.get(keyOf(socket));
    if (connection === undefined) return;
    this.#connections.delete(connection.key);
    this.#connections.set(connection.key, connection);
    connection.requests++;
    response.once('close', () => connection.requests--);
  }

  #close(connection: Connection): void {
    const { key, host, socket } = connection;
    if (this.#connections.get(key) !== connection) return;
    this.#connections.delete(key);
    if (this.#countOf(host) === 1) this.#counts.delete(host);
    else this.#counts.set(host, this.#countOf(host) - 1);
    socket.destroy();
  }

  #countOf(host: string): number {
    return this.#counts.get(host) ?? 0;
  }
}

/** With TLS, a request has another socket object than its connection. */
function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
