import { formatEndpoint } from '../../std/format-endpoint.ts';
import { RefusedConfigError } from './refused-config-error.ts';

export interface Endpoint {
  /** Without brackets; empty: all interfaces. */
  readonly host: string;
  /** 0 to 65535; 0 asks the system for a free port. */
  readonly port: number;
}

export interface Voter extends Endpoint {
  readonly brokerId: number;
}

const HOST_PORT = /^(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]*):(\d{1,5})$/;

/** `host:port`, IPv6 in brackets. */
export function parseEndpoint(text: string): Endpoint {
  const match = HOST_PORT.exec(text.trim());
  if (match === null) throw new RefusedConfigError(`"${text}" is not host:port`);
  const bracketed = match[1]!.startsWith('[');
  const host = bracketed ? match[1]!.slice(1, -1) : match[1]!;
  if (bracketed && !host.includes(':')) throw new RefusedConfigError(`"${match[1]}" is not an IPv6 address`);
  const port = Number(match[2]);
  if (port > 65_535) throw new RefusedConfigError(`Port ${port} is above 65535`);
  return { host, port };
}

/** The largest metadata quorum that so many nodes can form. */
export function quorumSizeFor(nodes: number): number {
  return [5, 3].find((size) => size <= nodes) ?? 1;
}

export function parseVoters(text: string): readonly Voter[] {
  const voters = parseNodes(text);
  if (voters.length !== quorumSizeFor(voters.length)) {
    throw new RefusedConfigError(`${voters.length} voters are listed, but a metadata quorum needs 1, 3 or 5`);
  }
  return voters;
}

/** `1@host:port,2@host:port,…` with distinct ids and addresses. Returns them in the order of their ids. */
export function parseNodes(text: string): readonly Voter[] {
  const voters: Voter[] = [];
  const ids = new Set<number>();
  const addresses = new Set<string>();
  for (const part of text.split(',')) {
    const match = /^\s*(\d{1,9})@(.+)$/.exec(part);
    if (match === null) throw new RefusedConfigError(`"${part.trim()}" is not id@host:port`);
    const brokerId = Number(match[1]);
    const endpoint = parseEndpoint(match[2]!);
    if (endpoint.host === '' || endpoint.port === 0) {
      throw new RefusedConfigError(`"${part.trim()}" needs a host and a port that other brokers can connect to`);
    }
    if (ids.has(brokerId)) throw new RefusedConfigError(`Voter ${brokerId} is listed twice`);
    const address = formatEndpoint(endpoint);
    if (addresses.has(address)) throw new RefusedConfigError(`Address ${address} is listed twice`);
    ids.add(brokerId);
    addresses.add(address);
    voters.push({ brokerId, ...endpoint });
  }
  return voters.sort((left, right) => left.brokerId - right.brokerId);
}

/** Whether `host` means all interfaces. Such an address cannot be advertised. */
export function isWildcard(host: string): boolean {
  return host === '' || host === '0.0.0.0' || /^[0:]*:[0:]*$/.test(host);
}
