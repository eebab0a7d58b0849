import type { Endpoint } from './kafka-client.ts';

export const DEFAULT_PORT = 9092;

/** Undefined unless the text is `HOST` or `HOST:PORT`. An IPv6 address has brackets. */
export function parseEndpoint(text: string): Endpoint | undefined {
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+))(?::(\d+))?$/.exec(text.trim());
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3] ?? DEFAULT_PORT);
  return host === undefined || port < 1 || port > 65_535 ? undefined : { host, port };
}
