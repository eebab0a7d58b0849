import { connect, isIP, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';

const KEEP_ALIVE_MS = 60_000;

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface Target extends Address {
  /** kafkajs passes on its `ssl` option, which may also be a boolean or null. */
  readonly ssl: ConnectionOptions | boolean | null | undefined;
}

export function nameOf({ host, port }: Address): string {
  return `${host}:${port}`;
}

/** Connects as kafkajs's own factory does. `address` skips the name lookup; TLS still uses the host's name. */
export function openSocket({ host, port, ssl }: Target, onConnect: () => void, address = host): Socket {
  const servername = isIP(host) === 0 ? { servername: host } : {};
  const socket = ssl
    ? connectTls({ host: address, port, ...servername, ...(ssl === true ? {} : ssl) }, onConnect)
    : connect({ host: address, port }, onConnect);
  return socket.setKeepAlive(true, KEEP_ALIVE_MS);
}
