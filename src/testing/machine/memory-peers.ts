import type { Presence } from '../../raft/identity/formation.ts';
import type { PeerNetwork } from '../../raft/peer-network.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { EventGate } from './event-gate.ts';
import { MemoryTransport, type Switchboard } from './memory-transport.ts';

type Sides = readonly (readonly number[])[];

export function separates(sides: Sides, one: number, other: number): boolean {
  return sides.some((side) => side.includes(one) !== side.includes(other));
}

/** The network between the brokers of one cluster. It has no ports, so two clusters can never meet. */
export class MemoryPeers implements Switchboard {
  readonly transports = new Map<BrokerId, MemoryTransport>();
  /** Each returns undefined while its broker is paused. */
  readonly #hellos = new Map<number, (caller: Presence) => Presence | undefined>();
  readonly #cuts = new Set<Sides>();

  /** Returns the function that heals this cut. */
  cut(sides: Sides): () => void {
    this.#cuts.add(sides);
    this.rewire();
    return () => {
      this.#cuts.delete(sides);
      this.rewire();
    };
  }

  isCut(one: number, other: number): boolean {
    return [...this.#cuts].some((sides) => separates(sides, one, other));
  }

  rewire(): void {
    for (const transport of this.transports.values()) transport.rewire();
  }

  /** The network of one start of a broker. */
  open(own: number, gate: EventGate): PeerNetwork {
    let transport: MemoryTransport | undefined;
    const ask = async (peer: number, presence: Presence): Promise<Presence> => {
      const response = this.isCut(own, peer) ? undefined : this.#hellos.get(peer)?.(presence);
      if (response === undefined) throw new Error(`Broker ${peer} cannot be reached`);
      return response;
    };
    return {
      formation: { isPrivate: true, ask: ({ brokerId }, presence) => gate.complete(() => ask(brokerId, presence)) },
      answer: (_, formation, onHello) => {
        this.#hellos.set(own, (caller) => {
          if (gate.isPaused) return undefined;
          const response = formation.answer(caller);
          if (response.claim === undefined) onHello(caller);
          return response;
        });
      },
      async listen() {},
      createTransport: (options) => {
        transport = new MemoryTransport(this, options);
        return transport;
      },
      close: () => {
        this.#hellos.delete(own);
        void transport?.close();
      },
    };
  }
}
