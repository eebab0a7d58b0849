/**
 * {@link Socket} on Node's TCP and TLS sockets. Writes in one turn are corked, so the responses to a hundred requests
 * that one flush commits take a single writev.
 */

import type { OnReadOpts, Socket as TcpSocket } from 'node:net';
import type { PeerCertificate, Socket, SocketHandlers } from '../../std/network.ts';
import type { TlsAcceptor } from '../tls/tls-acceptor.ts';
import { noteBuffered } from '../tuning/buffer-scavenger.ts';
import { readInto } from '../tuning/read-into.ts';
import { plainAddress } from './addresses.ts';

const NO_HANDLERS: SocketHandlers = { data() {}, closed() {} };
/** Shared by all sockets: what was read into it is copied before the next read. */
const SHARED_SPACE = Buffer.allocUnsafeSlow(64 * 1024);

export class NodeSocket implements Socket {
  readonly remoteAddress: string;
  handlers: SocketHandlers = NO_HANDLERS;
  certificate: PeerCertificate | undefined;
  secure: Socket['secure'];
  #socket: TcpSocket;
  /** Runs the uncorking. */
  #defer: (callback: () => void) => void = process.nextTick;
  #corked = false;
  #isPaused = false;
  /** Data arrives through {@link #onread} instead of `data` events. */
  #readsInPlace = false;

  private constructor(socket: TcpSocket) {
    this.#socket = socket;
    this.remoteAddress = `${plainAddress(socket.remoteAddress ?? 'unknown')}:${socket.remotePort ?? 0}`;
  }

  static connected(socket: TcpSocket): NodeSocket {
    const connected = new NodeSocket(socket);
    // Clients run inside applications, where jest's fake timers replace nextTick.
    connected.#defer = (callback) => void Promise.resolve().then(callback);
    connected.#listenTo(socket);
    return connected;
  }

  /** `socket` comes from a server with `pauseOnConnect`. With `acceptor` nothing is read before {@link secure}. */
  static accepted(socket: TcpSocket, acceptor: TlsAcceptor | undefined, onClose: () => void): NodeSocket {
    const accepted = new NodeSocket(socket);
    if (acceptor !== undefined) accepted.secure = accepted.#secureWith(acceptor);
    else {
      accepted.#socket = readInto(socket, accepted.#onread());
      accepted.#readsInPlace = accepted.#socket !== socket;
      accepted.#listenTo(accepted.#socket);
    }
    accepted.#socket.once('close', onClose);
    return accepted;
  }

  write(pieces: readonly Uint8Array[], written: () => void): void {
    const socket = this.#socket;
    if (!this.#corked) {
      this.#corked = true;
      socket.cork();
      this.#defer(() => {
        this.#corked = false;
        socket.uncork();
      });
    }
    const last = pieces.length - 1;
    for (let index = 0; index < last; index++) socket.write(pieces[index]!);
    socket.write(pieces[last]!, () => written());
  }

  pause(): void {
    this.#isPaused = true;
    // Pausing an in-place socket stops reading at once, which would hide a silent disconnect.
    if (!this.#readsInPlace) this.#socket.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#socket.resume();
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /** Closes with a TCP reset, which Node cannot do under TLS. */
  reset(): void {
    if (this.secure === undefined && this.#socket.writable) this.#socket.resetAndDestroy();
    else this.destroy();
  }

  #onread(): OnReadOpts {
    return {
      buffer: () => this.handlers.space ?? SHARED_SPACE,
      callback: (length, space) => {
        const chunk = space.subarray(0, length);
        this.#received(space === SHARED_SPACE ? Buffer.from(chunk) : chunk);
        return !this.#isPaused;
      },
    };
  }

  #received(chunk: Uint8Array): void {
    noteBuffered(chunk.length);
    this.handlers.data(chunk);
  }

  #listenTo(socket: TcpSocket): void {
    socket.on('data', (chunk: Buffer) => this.#received(chunk));
    // Every error is followed by `close`, which handles it.
    socket.on('error', () => {});
    socket.on('close', () => this.handlers.closed());
    socket.on('end', () => socket.end());
  }

  #secureWith(acceptor: TlsAcceptor): NonNullable<Socket['secure']> {
    const plain = this.#socket;
    const closed = (): void => this.handlers.closed();
    plain.on('error', () => {});
    plain.on('close', closed);
    return (done) =>
      acceptor.secure(plain, (result) => {
        if (typeof result === 'string') {
          done(result);
          return;
        }
        plain.off('close', closed);
        this.#socket = result.socket;
        this.certificate = result.certificate;
        this.#listenTo(result.socket);
        done(undefined);
      });
  }
}
