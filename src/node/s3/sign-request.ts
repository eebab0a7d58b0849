/** AWS Signature Version 4. */
import aws4 from 'aws4';
import type { Credentials } from './credentials.ts';

export interface SignableRequest {
  readonly method: string;
  /** As it is sent. */
  readonly path: string;
  /** From {@link encodeQuery}. */
  readonly query: string;
  /** Lowercase names, including `host`. They are signed, so a proxy cannot silently drop one. */
  readonly headers: Readonly<Record<string, string>>;
  /** SHA-256 of the body in hex, or UNSIGNED-PAYLOAD. */
  readonly payloadHash: string;
}

export interface SigningScope {
  readonly region: string;
  readonly service: string;
  readonly timeMs: number;
}

export function signRequest(
  request: SignableRequest,
  credentials: Credentials,
  { region, service, timeMs }: SigningScope,
): Record<string, string> {
  const { method, path, query, payloadHash } = request;
  const time = new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, '');
  const headers = { ...request.headers, 'x-amz-date': time, 'x-amz-content-sha256': payloadHash };
  const unsigned = {
    method,
    path: `${path}?${query}`,
    headers,
    region,
    service,
    extraHeadersToInclude: { range: true },
  };
  const signed = aws4.sign(unsigned, credentials);
  return Object.fromEntries(Object.entries(signed.headers!).map(([name, value]) => [name.toLowerCase(), `${value}`]));
}

/** Encodes a key, keeping its slashes. */
export function encodePath(key: string): string {
  return key.split('/').map(encode).join('/');
}

export function encodeQuery(parameters: Readonly<Record<string, string>>): string {
  return Object.entries(parameters)
    .map(([name, value]) => `${encode(name)}=${encode(value)}`)
    .sort()
    .join('&');
}

/** Like encodeURIComponent, but leaves only RFC 3986's unreserved characters. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
