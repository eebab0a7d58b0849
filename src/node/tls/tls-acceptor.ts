/**
 * Speaks TLS on connections that were accepted elsewhere, when their turn comes. The server in here never listens: Node verifies the certificates of clients only for sockets that a server of its own
 * has made.
 */
import type { Socket as TcpSocket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { Log } from '../../std/log.ts';
import type { PeerCertificate } from '../../std/network.ts';
import type { TlsSettings } from '../../std/tls-settings.ts';
import { subjectOf } from './distinguished-name.ts';
import { serverOptions } from './server-options.ts';
import { TlsFiles } from './tls-files.ts';

/** Within which clients have to show their certificates again when others are trusted than before. */
const PROVE_AGAIN_MS = 60_000;

/** The socket to go on with, or a sentence for people, which is empty if there is nothing to say. */
export type Secured = { readonly socket: TLSSocket; readonly certificate: PeerCertificate | undefined } | string;

interface Handshake {
  readonly socket: TcpSocket;
  readonly done: (result: Secured) => void;
  /** When it began: it goes by the trust store of that moment. */
  readonly trustChanges: number;
}

export class TlsAcceptor {
  readonly files: TlsFiles;
  readonly #server: Server;
  /** By the client's address and port. */
  readonly #handshakes = new Map<string, Handshake>();
  /** Connections that ended in their handshake, until Node says why: in the order in which they ended. */
  readonly #ended: Handshake[] = [];
  readonly #certificates = new Set<{ subject: string; expiresMs: number }>();
  #trustChanges = 0;

  private constructor(files: TlsFiles) {
    this.files = files;
    this.#server = createServer(serverOptions(files.settings, files.material, { resumes: true }));
    this.#server.on('secureConnection', (socket) => this.#finish(socket));
    this.#server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
      const handshake = this.#take(socket) ?? this.#ended.shift();
      // Load balancers look like that whether somebody listens.
      const isProbe = error.code === 'ECONNRESET' && handshake?.socket.bytesRead === 0;
      handshake?.done(isProbe ? '' : reasonOf(error, socket));
    });
    files.watch((material, changed) => {
      // A new context: sessions that began with the old one can not be taken up again.
      this.#server.setSecureContext(serverOptions(files.settings, material, { resumes: true }));
      if (changed.trust) this.#askAgain();
    });
  }

  /** Rejects with `TlsFilesError`. */
  static async open(settings: TlsSettings, log: Log): Promise<TlsAcceptor> {
    return new TlsAcceptor(await TlsFiles.open(settings, log));
  }

  /** Begins the handshake; nothing was read from `socket` before. */
  secure(socket: TcpSocket, done: (result: Secured) => void): void {
    const key = keyOf(socket);
    const handshake = { socket, done, trustChanges: this.#trustChanges };
    this.#handshakes.set(key, handshake);
    socket.once('close', () => {
      if (this.#handshakes.get(key) !== handshake) return;
      this.#handshakes.delete(key);
      this.#ended.push(handshake);
    });
    this.#server.emit('connection', socket);
  }

  close(): void {
    this.files.close();
  }

  #finish(socket: TLSSocket): void {
    const handshake = this.#take(socket);
    if (handshake === undefined) {
      socket.destroy();
      return;
    }
    const shown = this.files.settings.clientAuth === 'none' ? undefined : socket.getPeerX509Certificate();
    if (shown === undefined) {
      handshake.done({ socket, certificate: undefined });
      return;
    }
    const expiresMs = Date.parse(shown.validTo);
    const refusal = this.#refuse(socket, handshake, expiresMs);
    if (refusal !== undefined) {
      socket.destroy();
      handshake.done(`Its certificate is not accepted: ${refusal}`);
      return;
    }
    const certificate = { subject: subjectOf(shown), expiresMs };
    this.#certificates.add(certificate);
    socket.once('close', () => this.#certificates.delete(certificate));
    handshake.done({ socket, certificate });
  }

  #refuse(socket: TLSSocket, { trustChanges }: Handshake, expiresMs: number): string | undefined {
    if (!socket.authorized) return `${socket.authorizationError}`;
    // OpenSSL does not look at the certificate of a resumed session, which gives the client a ticket for the next one.
    if (expiresMs <= Date.now()) return 'CERT_HAS_EXPIRED';
    return trustChanges === this.#trustChanges ? undefined : 'the trust store changed during the handshake';
  }

  #take(socket: TcpSocket): Handshake | undefined {
    const key = keyOf(socket);
    const handshake = this.#handshakes.get(key);
    this.#handshakes.delete(key);
    return handshake;
  }

  /** Not all at once, as each comes back with a new handshake. */
  #askAgain(): void {
    this.#trustChanges++;
    const nowMs = Date.now();
    for (const certificate of this.#certificates) {
      certificate.expiresMs = Math.min(certificate.expiresMs, nowMs + Math.random() * PROVE_AGAIN_MS);
    }
  }
}

function keyOf({ remoteAddress, remotePort }: TcpSocket): string {
  return `${remoteAddress}|${remotePort}`;
}

function reasonOf({ code, message }: NodeJS.ErrnoException, { authorizationError }: TLSSocket): string {
  if (authorizationError) return `Its certificate is not accepted: ${authorizationError}`;
  switch (code) {
    case 'ERR_SSL_WRONG_VERSION_NUMBER':
    case 'ERR_SSL_HTTP_REQUEST':
    case 'ERR_SSL_PACKET_LENGTH_TOO_LONG':
      return 'It does not speak TLS, but this listener does (security.protocol of the client)';
    case 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE':
      return 'It shows no certificate, but this listener wants one (ssl.client.auth)';
    case 'ERR_SSL_UNSUPPORTED_PROTOCOL':
      return 'It speaks only versions of TLS that this listener does not (ssl.enabled.protocols)';
    case 'ERR_SSL_NO_SHARED_CIPHER':
      return 'It knows none of the cipher suites of this listener (ssl.cipher.suites)';
    case 'ERR_SSL_TLSV1_ALERT_UNKNOWN_CA':
    case 'ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN':
    case 'ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE':
      return 'It does not trust the certificate of this broker (its trust store, or the host name)';
    case 'ECONNRESET':
      return 'It left during the TLS handshake; clients that do not trust the certificate do that';
    default:
      return `The TLS handshake failed: ${code ?? message}`;
  }
}
