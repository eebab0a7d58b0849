import { ApiKey } from './api-key.ts';
import { brokersIn } from './brokers-in.ts';
import { FrameCounter } from './frame-counter.ts';
import { type Address, nameOf, openSocket, type Target } from './open-socket.ts';
import { API_VERSIONS } from './probe.ts';

const METADATA_VERSION = 1;
/** Size, API key, version, correlation id, an empty client id and no topics. */
const METADATA = Uint8Array.of(0, 0, 0, 14, 0, ApiKey.Metadata, 0, METADATA_VERSION, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0);
const ASKED_MAX = 3;

/**
 * What the other brokers say about a silent one.
 *
 * - `dropped`: one of them no longer lists it, so kafkajs would be sent elsewhere.
 * - `slower`: one of them responds, but cannot say whether it lists it.
 * - `needed`: it is still listed, or no other broker responds.
 * - `unknown`: it is the first seed, and has not yet named its cluster.
 */
export type Verdict = 'dropped' | 'slower' | 'needed' | 'unknown';

/** The brokers that the clients of one factory have connected to or were told about. */
export class KnownBrokers {
  /** Metadata then needs a login, and a socket factory has no credentials. */
  usesSasl = false;
  readonly #used = new Map<string, Target>();
  /** The latest list by the name of a broker, since one factory may serve several clusters. */
  readonly #lists = new Map<string, readonly Address[]>();
  readonly #listedAlone = new Set<string>();
  #turn = 0;

  use(target: Target): void {
    this.#used.set(nameOf(target), target);
  }

  learn(sender: Address, brokers: readonly Address[]): void {
    if (brokers.length === 1) this.#listedAlone.add(nameOf(brokers[0]!));
    // A seed that is not listed still belongs to the cluster, and can be asked about the others.
    const all = brokers.map(nameOf).includes(nameOf(sender)) ? brokers : [...brokers, sender];
    for (const name of all.map(nameOf)) {
      // A broker that is isolated or has just started may list only itself.
      if (brokers.length > (this.#lists.has(name) ? 1 : 0))
        this.#lists.set(name, name === nameOf(sender) ? brokers : all);
    }
  }

  /** Whether some client may know no other broker. */
  wasListedAlone(broker: Address): boolean {
    return this.#listedAlone.has(nameOf(broker));
  }

  async judge(silent: Target, timeoutMs: number): Promise<Verdict> {
    const isSilent = (broker: Address): boolean => nameOf(broker) === nameOf(silent);
    const listed = this.#lists.get(nameOf(silent))?.map((broker) => ({ ...broker, ssl: silent.ssl })) ?? [];
    // No list has the address of a load balancer or a tunnel.
    const isAlias = !listed.some(isSilent);
    const others = [...listed, ...(isAlias ? this.#used.values() : [])].filter((broker) => !isSilent(broker));
    if (others.length === 0) return listed.length === 0 ? 'unknown' : 'needed';
    const asked = others.slice(0, ASKED_MAX).map(() => others[this.#turn++ % others.length]!);
    const verdicts = asked.map(async (other): Promise<Verdict> => {
      if (isAlias || this.usesSasl) return request(other, API_VERSIONS, timeoutMs).then(() => 'slower');
      const brokers = brokersIn(await request(other, METADATA, timeoutMs), METADATA_VERSION);
      if (brokers.length === 0 || brokers.some(isSilent)) throw new Error('The broker has not been dropped');
      return 'dropped';
    });
    return Promise.any(verdicts).catch(() => 'needed');
  }
}

/** Sends one request on a new connection. */
function request(target: Target, frame: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const socket = openSocket(target, () => socket.write(frame)).unref();
    const responses = new FrameCounter((head) => {
      resolve(Buffer.concat(head));
      socket.destroy();
    });
    socket.setTimeout(timeoutMs, () => socket.destroy());
    socket.on('data', (chunk: Buffer) => responses.push(chunk));
    socket.on('error', reject);
    socket.on('close', () => reject(new Error('The broker did not respond')));
  });
}
