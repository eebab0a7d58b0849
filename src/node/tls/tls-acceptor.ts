/**
 * Runs TLS handshakes on sockets that were accepted elsewhere. Its server never listens. It exists because Node
 * verifies client certificates only on a TLS server's sockets.
 */
import type { Socket as TcpSocket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { Log } from '../../std/log.ts';
import type { PeerCertificate } from '../../std/network.ts';
import type { TlsSettings } from '../../std/tls-settings.ts';
import { subjectOf } from './distinguished-name.ts';
import { serverOptions } from './server-options.ts';
import { TlsFiles } from './tls-files.ts';

/** After a trust store change, clients must reconnect within this time. */
const PROVE_AGAIN_MS = 60_000;

/** The TLS socket, or the reason for the failure. An empty reason is not worth logging. */
export type Secured = { readonly socket: TLSSocket; readonly certificate: PeerCertificate | undefined } | string;

interface Handshake {
  readonly socket: TcpSocket;
  readonly done: (result: Secured) => void;
  /** The trust store version at the start, which this handshake uses. */
  readonly trustChanges: number;
}

export class TlsAcceptor {
  readonly files: TlsFiles;
  readonly #server: Server;
  /** By the client's address and port. */
  readonly #handshakes = new Map<string, Handshake>();
  /** Connections that closed during the handshake, in order, until Node reports the error. */
  readonly #ended: Handshake[] = [];
  readonly #certificates = new Set<{ subject: string; expiresMs: number }>();
  #trustChanges = 0;

  private constructor(files: TlsFiles) {
    this.files = files;
    this.#server = createServer(serverOptions(files.settings, files.material, { resumes: true }));
    this.#server.on('secureConnection', (socket) => this.#finish(socket));
    this.#server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
      const handshake = this.#take(socket) ?? this.#ended.shift();
      // A load balancer's TCP health check.
      const isProbe = error.code === 'ECONNRESET' && handshake?.socket.bytesRead === 0;
      handshake?.done(isProbe ? '' : reasonOf(error, socket));
    });
    files.watch((material, changed) => {
      // A new context also invalidates all resumable sessions.
      this.#server.setSecureContext(serverOptions(files.settings, material, { resumes: true }));
      if (changed.trust) this.#askAgain();
    });
  }

  /** Rejects with `TlsFilesError`. */
  static async open(settings: TlsSettings, log: Log): Promise<TlsAcceptor> {
    return new TlsAcceptor(await TlsFiles.open(settings, log));
  }

  /** Nothing may have been read from `socket` yet. */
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
    this.files.weakClients.note(socket);
    const shown = this.files.settings.clientAuth === 'none' ? undefined : socket.getPeerX509Certificate();
    if (shown === undefined) {
      handshake.done({ socket, certificate: undefined });
      return;
    }
    const expiresMs = Date.parse(shown.validTo);
    const refusal = this.#refuse(socket, handshake, expiresMs);
    if (refusal !== undefined) {
      socket.destroy();
      handshake.done(`The client certificate is not accepted: ${refusal}`);
      return;
    }
    const certificate = { subject: subjectOf(shown), expiresMs };
    this.#certificates.add(certificate);
    socket.once('close', () => this.#certificates.delete(certificate));
    handshake.done({ socket, certificate });
  }

  #refuse(socket: TLSSocket, { trustChanges }: Handshake, expiresMs: number): string | undefined {
    if (!socket.authorized) return `${socket.authorizationError}`;
    // OpenSSL does not recheck the certificate of a resumed session, and each resumption issues a new ticket.
    if (expiresMs <= Date.now()) return 'CERT_HAS_EXPIRED';
    return trustChanges === this.#trustChanges ? undefined : 'the trust store changed during the handshake';
  }

  #take(socket: TcpSocket): Handshake | undefined {
    const key = keyOf(socket);
    const handshake = this.#handshakes.get(key);
    this.#handshakes.delete(key);
    return handshake;
  }

  /** Expires connections at random times, to spread out the new handshakes. */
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
  if (authorizationError) return `The client certificate is not accepted: ${authorizationError}`;
  switch (code) {
    case 'ERR_SSL_WRONG_VERSION_NUMBER':
    case 'ERR_SSL_HTTP_REQUEST':
    case 'ERR_SSL_PACKET_LENGTH_TOO_LONG':
      return "The client is not using TLS, but this listener requires it (check the client's security.protocol)";
    case 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE':
      return 'The client sent no certificate, but this listener requires one (ssl.client.auth)';
    case 'ERR_SSL_UNSUPPORTED_PROTOCOL':
      return "The client supports none of this listener's versions of TLS (ssl.enabled.protocols)";
    case 'ERR_SSL_NO_SHARED_CIPHER':
      return "The client supports none of this listener's cipher suites (ssl.cipher.suites)";
    case 'ERR_SSL_TLSV1_ALERT_UNKNOWN_CA':
    case 'ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN':
    case 'ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE':
      return "The client does not trust this broker's certificate (check its trust store and the host name)";
    case 'ECONNRESET':
      return "The client disconnected during the TLS handshake; it may not trust this broker's certificate";
    default:
      return `The TLS handshake failed: ${code ?? message}`;
  }
}
