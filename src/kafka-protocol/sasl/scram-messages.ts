/**
 * The four messages of SCRAM (RFC 5802, section 7), text ↔ objects. Readers give undefined for anything else.
 *
 *     client  n,,n=alice,r=fyko…                the header (`n,,`), then the rest "bare"
 *     server  r=fyko…3rfc…,s=QSXC…,i=4096
 *     client  c=biws,r=fyko…3rfc…,p=v0X8…       biws is the header in base64
 *     server  v=rmF9…
 */
import { isUtf8 } from 'node:buffer';

export interface ClientFirst {
  /** Everything before `bare`; the last message of the client repeats it. */
  readonly header: string;
  readonly bare: string;
  /** The user to act as; empty for the authenticated user. */
  readonly authorizationId: string;
  readonly user: string;
  readonly nonce: string;
  /** A Kafka extension: `user` is a delegation token id. */
  readonly isToken: boolean;
}

export interface ServerFirst {
  readonly nonce: string;
  readonly salt: Uint8Array;
  readonly iterations: number;
}

export interface ClientFinal {
  readonly header: string;
  readonly nonce: string;
  readonly proof: Uint8Array;
  readonly withoutProof: string;
}

const PRINTABLE = '[\\x21-\\x2b\\x2d-\\x7e]+';
const BASE64 = '[A-Za-z0-9+/]+={0,2}';
const EXTENSIONS = '(?:,[A-Za-z]+=[^,]+)*';
const CLIENT_FIRST = new RegExp(`^([ny],(?:a=([^,]*))?,)(n=([^,]+),r=(${PRINTABLE})(${EXTENSIONS}))$`);
const SERVER_FIRST = new RegExp(`^r=(${PRINTABLE}),s=(${BASE64}),i=([1-9]\\d{0,8})${EXTENSIONS}$`);
const CLIENT_FINAL = new RegExp(`^(c=(${BASE64}),r=(${PRINTABLE})${EXTENSIONS}),p=(${BASE64})$`);
const SERVER_FINAL = new RegExp(`^v=(${BASE64})${EXTENSIONS}$`);

export function readClientFirst(bytes: Uint8Array): ClientFirst | undefined {
  const match = CLIENT_FIRST.exec(textOf(bytes));
  const user = fromSaslName(match?.[4]);
  const authorizationId = fromSaslName(match?.[2] ?? '');
  if (match === null || user === undefined || authorizationId === undefined) return undefined;
  const [, header = '', , bare = '', , nonce = '', extensions = ''] = match;
  return { header, bare, authorizationId, user, nonce, isToken: /,tokenauth=true(?:,|$)/i.test(extensions) };
}

export function writeClientFirst(user: string, nonce: string): { readonly header: string; readonly bare: string } {
  return { header: 'n,,', bare: `n=${user.replaceAll('=', '=3D').replaceAll(',', '=2C')},r=${nonce}` };
}

export function readServerFirst(bytes: Uint8Array): ServerFirst | undefined {
  const match = SERVER_FIRST.exec(textOf(bytes));
  if (match === null) return undefined;
  return { nonce: match[1]!, salt: Buffer.from(match[2]!, 'base64'), iterations: Number(match[3]) };
}

export function writeServerFirst({ nonce, salt, iterations }: ServerFirst): string {
  return `r=${nonce},s=${Buffer.from(salt).toString('base64')},i=${iterations}`;
}

export function readClientFinal(bytes: Uint8Array): ClientFinal | undefined {
  const match = CLIENT_FINAL.exec(textOf(bytes));
  if (match === null) return undefined;
  const [, withoutProof = '', header = '', nonce = '', proof = ''] = match;
  return { header: Buffer.from(header, 'base64').toString(), nonce, proof: Buffer.from(proof, 'base64'), withoutProof };
}

/** Omits the proof, which is computed from this text. */
export function writeClientFinal(header: string, nonce: string): string {
  return `c=${Buffer.from(header).toString('base64')},r=${nonce}`;
}

/** Returns the server signature. */
export function readServerFinal(bytes: Uint8Array): Uint8Array | undefined {
  const match = SERVER_FINAL.exec(textOf(bytes));
  return match === null ? undefined : Buffer.from(match[1]!, 'base64');
}

/** The text that both sides sign. */
export function authMessage(clientFirstBare: string, serverFirst: string, clientFinalWithoutProof: string): string {
  return `${clientFirstBare},${serverFirst},${clientFinalWithoutProof}`;
}

/** Invalid UTF-8 becomes the empty string, which matches no message. */
function textOf(bytes: Uint8Array): string {
  return isUtf8(bytes) ? Buffer.from(bytes).toString() : '';
}

/** In names `,` and `=` are `=2C` and `=3D`. */
function fromSaslName(name: string | undefined): string | undefined {
  if (name === undefined || /=(?!2C|3D)/.test(name)) return undefined;
  return name.replaceAll('=2C', ',').replaceAll('=3D', '=');
}
