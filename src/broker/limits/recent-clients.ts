/**
 * Tells which clients fill a replicated table, from a sample of the latest rows that this broker added as a leader.
 *
 * A serverless function has one client id and many addresses, and a Java program that creates producers has one address
 * and many client ids. So a row counts for its client id if that is frequent, and otherwise for its address.
 */
import { clientName, type Holder, heaviestOf, type NamedClient } from './holders.ts';

const SAMPLE_SIZE = 128;
const HEAVY_MIN = SAMPLE_SIZE / 8;

interface Names {
  readonly byId: string;
  readonly byAddress: string;
}

export class RecentClients<Key> {
  /** Oldest first. */
  readonly #rows = new Map<Key, Names>();

  /** A retry has the same key, and does not count again. */
  add(key: Key, client: NamedClient): void {
    this.#rows.set(key, namesOf(client));
    if (this.#rows.size > SAMPLE_SIZE) this.#rows.delete(this.#rows.keys().next().value!);
  }

  isHeavy(client: NamedClient): boolean {
    const { byId, byAddress } = namesOf(client);
    return this.#holders().filter((name) => name === byId || name === byAddress).length >= HEAVY_MIN;
  }

  /** The amount is an estimate: the client's share of the sample, applied to all rows of the table. */
  heaviest(rowCount: number): Holder | undefined {
    const holder = heaviestOf(this.#holders(), (name) => name);
    return holder && { name: holder.name, amount: Math.round((rowCount * holder.amount) / this.#rows.size) };
  }

  /** One name for each row. */
  #holders(): string[] {
    const groups = [...Map.groupBy([...this.#rows.values()], ({ byId }) => byId).values()];
    return groups.flatMap((rows) => rows.map(({ byId, byAddress }) => (rows.length >= HEAVY_MIN ? byId : byAddress)));
  }
}

function namesOf({ clientId, clientHost, principal }: NamedClient): Names {
  return { byId: clientName({ clientId, principal }), byAddress: clientName({ clientHost, principal }) };
}
