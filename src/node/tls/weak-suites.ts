/** TLS 1.2's suites with CBC or RSA key exchange. Old clients need them, so they are accepted last, and reported. */
import { DEFAULT_CIPHERS, type TLSSocket } from 'node:tls';
import type { WeakClient } from '../../std/network.ts';
import { plainAddress } from '../net/addresses.ts';

const WEAK = /_CBC_|^TLS_RSA_/;
const REMEMBERED_MS = 3_600_000;

/** In OpenSSL's syntax, "+" moves suites to the end and adds none. Only CBC suites have these MACs. */
export function defaultSuites(): string {
  const hasTls12 = DEFAULT_CIPHERS.split(':').some((name) => !name.startsWith('TLS_'));
  return hasTls12 ? `${DEFAULT_CIPHERS}:+SHA256:+SHA384:+SHA1:+kRSA` : DEFAULT_CIPHERS;
}

export class WeakClients implements Iterable<WeakClient> {
  readonly #connected = new Set<WeakClient>();
  #lastGone: { readonly client: WeakClient; readonly atMs: number } | undefined;

  /** Call after each handshake. */
  note(socket: TLSSocket): void {
    // A socket that is already closed has no cipher.
    const suite = socket.getCipher()?.standardName ?? '';
    if (!WEAK.test(suite)) return;
    const client = { address: plainAddress(socket.remoteAddress ?? 'an unknown address'), suite };
    this.#connected.add(client);
    socket.once('close', () => {
      this.#connected.delete(client);
      this.#lastGone = { client, atMs: performance.now() };
    });
  }

  *[Symbol.iterator](): Generator<WeakClient> {
    yield* this.#connected;
    const gone = this.#lastGone;
    if (gone !== undefined && performance.now() - gone.atMs < REMEMBERED_MS) yield gone.client;
  }
}
