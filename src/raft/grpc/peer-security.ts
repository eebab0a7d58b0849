/**
 * Peers communicate over loopback, over mutual TLS, or on a network that the operator has declared trusted. A running
 * cluster moves to TLS in three steps: all brokers accept it, then all dial with it, then all require it.
 */
import type { X509Certificate } from 'node:crypto';
import { connect, createServer, isIP, type OnReadOpts, type Server, type Socket } from 'node:net';
import {
  type ConnectionOptions,
  checkServerIdentity,
  createServer as createTlsServer,
  type PeerCertificate,
  type SecureContextOptions,
  type TLSSocket,
  connect as tlsConnect,
} from 'node:tls';
import { plainAddress } from '../../node/net/addresses.ts';
import { readInto } from '../../node/tuning/read-into.ts';
import type { Timers } from '../../std/environment.ts';
import { isLoopback } from '../../std/is-loopback.ts';
import type { HostPort } from '../transport.ts';
import { PendingHandshakes } from './pending-handshakes.ts';

const ALPN_PROTOCOLS = ['h2'];
/** The first byte of a TLS connection; that of HTTP/2 is a letter. */
const TLS_HANDSHAKE_RECORD = 0x16;
/** Prefixes errors about either side's certificate, which a retry will not fix. */
export const NOT_PROVED = 'TLS: ';

/** PEM contents, which may change at run time. Both sides present `cert` and require one signed by `ca`. */
export interface PeerTls {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
  /** One list per buffer, because Node reads only the first in each. */
  readonly crl?: Buffer[] | undefined;
}

export type ShownCertificate = Pick<PeerCertificate, 'serialNumber' | 'fingerprint256'>;
/** Whether a peer that showed this chain is still trusted. */
export type Trusts = (chain: readonly ShownCertificate[]) => boolean;

export interface PeerSecurity {
  readonly tls?: PeerTls;
  /** `accept` and `dial` accept both plaintext and TLS, but only `dial` dials with TLS. The default is TLS only. */
  readonly tlsMode?: 'accept' | 'dial' | 'required';
  /** Versions and cipher suites. */
  readonly tlsOptions?: SecureContextOptions;
  /** Hosts of brokers that may call Hello before they are registered. */
  readonly brokerHosts?: readonly string[];
  /** A certificate for one of these names is valid for any broker. */
  readonly allowedNames?: readonly string[];
  /** The operator declares the network of the Raft ports trusted. */
  readonly allowInsecurePeers?: boolean;
  /** Calls back with a new trust check when the trust store or the revocation lists change. */
  readonly watchTrust?: (onChange: (trusts: Trusts) => void) => void;
  /** Reports why a connection from `address` was rejected. */
  readonly onStranger?: (address: string, reason: string) => void;
}

/** Why `host` must not be listened on; undefined if it may. */
export function refuseListenHost(host: string, security: PeerSecurity): string | undefined {
  const { tls, tlsMode = 'required', allowInsecurePeers } = security;
  if ((tls !== undefined && tlsMode === 'required') || allowInsecurePeers === true || isLoopback(host))
    return undefined;
  return `The Raft port may listen on ${host} only with mutual TLS or on a network that is declared trusted. Otherwise use a loopback address`;
}

/** Whether this broker makes its connections with TLS; it never falls back. */
export function dialsTls({ tls, tlsMode }: PeerSecurity): boolean {
  return tls !== undefined && tlsMode !== 'accept';
}

/** Whether a trusted certificate belongs to a broker at one of `hosts`. The same CA may sign for clients too. */
export function isForBroker(certificate: X509Certificate, hosts: Iterable<string>, security: PeerSecurity): boolean {
  return [...hosts, ...(security.allowedNames ?? [])].some(
    (name) => (isIP(name) === 0 ? certificate.checkHost(name) : certificate.checkIP(name)) !== undefined,
  );
}

/** Returns the connection's socket, once. Uses `onread` only if TLS is not configured. */
export type TakeSocket = (onread: OnReadOpts) => Socket;

/** `socket` is for peeking at the first bytes. After `take`, use only the socket that it returns. */
export type AcceptSocket = (socket: Socket, take: TakeSocket) => void;

/** Calls `accept` for each connection; with TLS, after the peer presents a certificate that the CA signed. */
export function createPeerServer(security: PeerSecurity, timers: Timers, accept: AcceptSocket): Server {
  const { tls, tlsMode = 'required', tlsOptions, onStranger = () => {} } = security;
  if (tls === undefined) {
    const options = { noDelay: true, pauseOnConnect: true };
    return createServer(options, (socket) => accept(socket, (onread) => readInto(socket, onread)));
  }
  const handshakes = new PendingHandshakes(timers);
  const options = { requestCert: true, ALPNProtocols: ALPN_PROTOCOLS, ...tlsOptions };
  const letIn = (socket: Socket): void => {
    handshakes.forget(socket);
    accept(socket, () => socket);
  };
  // Never listens. Node verifies certificates only on sockets that pass through a TLS server.
  const secured = createTlsServer({ noDelay: true, ...options, ...keysOf(tls) }, letIn);
  // Node reports a rejected certificate after closing the socket, when its address is gone.
  let lastClosed = 'unknown';
  secured.on('tlsClientError', (error, { remoteAddress = lastClosed, authorizationError }) => {
    const refusal = `${NOT_PROVED}Its certificate is not accepted: ${authorizationError}`;
    onStranger(plainAddress(remoteAddress), authorizationError ? refusal : problemOf(error));
  });
  let { cert, ca, crl } = tls;
  const refresh = (): void => {
    if (tls.cert === cert && tls.ca === ca && tls.crl === crl) return;
    ({ cert, ca, crl } = tls);
    secured.setSecureContext({ ...tlsOptions, ...keysOf(tls) });
  };
  return createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => {});
    handshakes.add(socket);
    socket.once('readable', () => {
      const first = socket.read() as Buffer | null;
      // A port probe, which closes without sending anything.
      if (first === null) {
        socket.destroy();
        return;
      }
      socket.unshift(first);
      if (first[0] === TLS_HANDSHAKE_RECORD) {
        const address = addressOf(socket);
        socket.once('close', () => {
          lastClosed = address;
        });
        refresh();
        secured.emit('connection', socket);
      } else if (tlsMode === 'required') {
        onStranger(addressOf(socket), 'It does not speak TLS (raft.tls.mode)');
        socket.destroy();
      } else letIn(socket);
    });
  });
}

/** The socket buffers writes while it connects. With TLS it does not use `onread`. */
export function connectToPeer({ host, port }: HostPort, security: PeerSecurity, onread: OnReadOpts, ip = host): Socket {
  if (!dialsTls(security)) return connect({ host: ip, port, noDelay: true, onread });
  return tlsConnect({ port, ...clientOptions(host, security), host: ip }).setNoDelay(true);
}

/** Starts TLS on a socket that is connected to `host`. Only where {@link dialsTls}. */
export function startTls(socket: Socket, { host }: HostPort, security: PeerSecurity): Socket {
  return tlsConnect({ socket, ...clientOptions(host, security) });
}

function clientOptions(host: string, security: PeerSecurity): ConnectionOptions {
  const servername = isIP(host) === 0 ? { servername: host } : {};
  const identity = { checkServerIdentity: serverCheck(security), ALPNProtocols: ALPN_PROTOCOLS };
  return { host, ...security.tlsOptions, ...keysOf(security.tls!), ...servername, ...identity };
}

/** Accepts a certificate for the dialed host or for an allowed name. */
export function serverCheck({
  allowedNames = [],
}: PeerSecurity): (host: string, certificate: PeerCertificate) => Error | undefined {
  return (host, certificate) => {
    const problem = checkServerIdentity(host, certificate);
    const isAllowed = allowedNames.some((name) => checkServerIdentity(name, certificate) === undefined);
    return isAllowed ? undefined : problem;
  };
}

/** The peer's certificate; undefined without TLS. */
export function certificateOf(socket: Socket): X509Certificate | undefined {
  return 'getPeerX509Certificate' in socket ? (socket as TLSSocket).getPeerX509Certificate() : undefined;
}

/** Why a connection ended, prefixed with {@link NOT_PROVED} for a TLS error. */
export function problemOf(error: NodeJS.ErrnoException): string {
  const { code = '', message } = error;
  const isAboutTls = /^(ERR_SSL_|ERR_TLS_|CERT_|CRL_|DEPTH_ZERO_|SELF_SIGNED_|UNABLE_TO_|HOSTNAME_MISMATCH)/.test(code);
  return isAboutTls
    ? `${NOT_PROVED}${message.replace(/^[0-9A-F]+:error:[^:]*:[^:]*:/, '').split('\n', 1)[0]}`
    : message;
}

function keysOf({ ca, cert, key, crl }: PeerTls) {
  return { ca, cert, key, ...(crl === undefined ? {} : { crl }) };
}

function addressOf({ remoteAddress }: Socket): string {
  return plainAddress(remoteAddress ?? 'unknown');
}
