/**
 * Connections to the Raft port that have not finished their TLS handshake. Their time and their number are limited, and
 * a new one always finds room, so that a crowd of silent ones cannot keep brokers apart.
 */
import type { Socket } from 'node:net';
import type { TimerHandle, Timers } from '../../std/environment.ts';

const HANDSHAKE_MS = 10_000;
const HANDSHAKES_MAX = 64;

interface Handshake {
  readonly socket: Socket;
  readonly host: string | undefined;
  readonly ends: string;
  readonly timer: TimerHandle;
}

export class PendingHandshakes {
  readonly #timers: Timers;
  /** The oldest first. */
  readonly #all = new Set<Handshake>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  add(socket: Socket): void {
    const timer = this.#timers.after(HANDSHAKE_MS, () => socket.destroy());
    const handshake = { socket, host: socket.remoteAddress, ends: endsOf(socket), timer };
    this.#all.add(handshake);
    socket.once('close', () => this.#remove(handshake));
    if (this.#all.size > HANDSHAKES_MAX) this.#closeOldestOfBusiestHost();
  }

  /** `socket`: the one that was added, or the TLS socket on top of it. */
  forget(socket: Socket): void {
    const ends = endsOf(socket);
    for (const handshake of this.#all) if (handshake.ends === ends) this.#remove(handshake);
  }

  #closeOldestOfBusiestHost(): void {
    const counts = new Map<string | undefined, number>();
    for (const { host } of this.#all) counts.set(host, (counts.get(host) ?? 0) + 1);
    const most = Math.max(...counts.values());
    const oldest = [...this.#all].find(({ host }) => counts.get(host) === most)!;
    this.#remove(oldest);
    oldest.socket.destroy();
  }

  #remove(handshake: Handshake): void {
    handshake.timer.cancel();
    this.#all.delete(handshake);
  }
}

function endsOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
