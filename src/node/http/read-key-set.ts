import { readFile } from 'node:fs/promises';
import { httpClientWith } from './http-client-with.ts';

const TIMEOUT_MS = 10_000;

/** Reads an `https:`, `http:` or `file:` URL. `sslOptions` are the `ssl.*` properties of a Kafka client. */
export async function readKeySet(
  address: string,
  sslOptions: Readonly<Record<string, string>> = {},
): Promise<Uint8Array> {
  const url = new URL(address);
  if (url.protocol === 'file:') return readFile(url);
  const client = httpClientWith(sslOptions);
  try {
    const headers = { accept: 'application/jwk-set+json, application/json' };
    const { status, body } = await client.send({ method: 'GET', url: address, headers, timeoutMs: TIMEOUT_MS });
    if (status !== 200) throw new Error(`${url.host} responded with status ${status}`);
    return body;
  } finally {
    client.close();
  }
}
