/**
 * Resolves the host names of peers, outside the time limits of probes and handshakes: with one name server down, every
 * lookup takes seconds. While lookups are slow or fail, the last addresses of a name are used.
 */
import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Timers } from '../../std/environment.ts';
import { type Log, SILENT_LOG } from '../../std/log.ts';
import type { HostPort } from '../transport.ts';

/** How long a lookup is awaited when there are earlier addresses. It delays the detection of a dead peer. */
const PATIENCE_MS = 20;
const SLOW_MS = 1_000;
/** Bounded, because unauthenticated callers can name hosts too. */
const NAMES_MAX = 4_096;

export type LookUp = (host: string) => Promise<readonly LookupAddress[]>;

interface Name {
  addresses: readonly LookupAddress[];
  /** The address that last accepted a connection, by port. */
  readonly reached: Map<number, string>;
  /** Settles when the running lookup ends or has been awaited long enough. */
  waiting: Promise<void> | undefined;
  loggedProblem: string | undefined;
}

export class PeerNames {
  readonly #timers: Timers;
  readonly #log: Log;
  readonly #lookUp: LookUp;
  readonly #names = new Map<string, Name>();

  constructor(timers: Timers, log: Log = SILENT_LOG, lookUp: LookUp = (host) => lookup(host, { all: true })) {
    this.#timers = timers;
    this.#log = log;
    this.#lookUp = lookUp;
  }

  /** Empty if the name does not resolve. One lookup of a name runs at a time, as each occupies a thread. */
  async resolve(host: string): Promise<readonly LookupAddress[]> {
    if (isIP(host) !== 0) return [{ address: host, family: isIP(host) }];
    const name = this.#names.get(host) ?? this.#add(host);
    name.waiting ??= new Promise((resolve) => {
      const patience = name.addresses.length > 0 ? this.#timers.after(PATIENCE_MS, resolve) : undefined;
      void this.#refresh(host, name).then(() => {
        patience?.cancel();
        name.waiting = undefined;
        resolve();
      });
    });
    await name.waiting;
    return name.addresses;
  }

  noteReached({ host, port }: HostPort, address: string): void {
    this.#names.get(host)?.reached.set(port, address);
  }

  /** The address that a probe reached, which needs no further lookup. Otherwise the host itself. */
  addressOf({ host, port }: HostPort): string {
    return this.#names.get(host)?.reached.get(port) ?? host;
  }

  #add(host: string): Name {
    const name: Name = { addresses: [], reached: new Map(), waiting: undefined, loggedProblem: undefined };
    if (this.#names.size === NAMES_MAX) this.#names.clear();
    this.#names.set(host, name);
    return name;
  }

  async #refresh(host: string, name: Name): Promise<void> {
    let problem: string | undefined;
    const warn = (text: string): void => {
      if (name.loggedProblem !== text) this.#log.warn({ host }, text);
      name.loggedProblem = text;
    };
    const slow = this.#timers.after(SLOW_MS, () => {
      problem = `DNS takes more than ${SLOW_MS} ms to resolve ${host}, the name of a broker: check the name servers`;
      if (name.loggedProblem === undefined) warn(problem);
    });
    try {
      name.addresses = await this.#lookUp(host);
      name.loggedProblem = problem;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // The name server says that the name is gone, so its address may be another machine's by now.
      if (code === 'ENOTFOUND') name.addresses = [];
      const effect = name.addresses.length > 0 ? 'its last address is used' : 'it cannot be reached';
      warn(`DNS does not resolve ${host}, the name of a broker (${code}): ${effect}`);
    } finally {
      slow.cancel();
    }
  }
}
