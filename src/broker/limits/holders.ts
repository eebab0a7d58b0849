import { ANONYMOUS } from '../security/principal.ts';
import { shortened } from '../security/shortened.ts';

/** Who uses how much of a limit. */
export interface Holder {
  /** For example `client billing at 10.0.0.7`, or `topic orders` where no client is known. */
  readonly name: string;
  readonly amount: number;
}

export interface NamedClient {
  readonly clientId?: string | null | undefined;
  readonly clientHost?: string | undefined;
  readonly principal?: string | undefined;
}

/** For example `client billing of User:shop at 10.0.0.7`. */
export function clientName({ clientId, clientHost, principal = ANONYMOUS }: NamedClient): string {
  const words = [clientId ? `client ${shortened(clientId)}` : 'a client'];
  if (principal !== ANONYMOUS) words.push(`of ${shortened(principal)}`);
  if (clientHost) words.push(`at ${clientHost}`);
  return words.join(' ');
}

/** Sums the items by name, and returns the largest sum. */
export function heaviestOf<Item>(
  items: Iterable<Item>,
  nameOf: (item: Item) => string,
  amountOf: (item: Item) => number = () => 1,
): Holder | undefined {
  const amounts = new Map<string, number>();
  let heaviest: Holder | undefined;
  for (const item of items) {
    const name = nameOf(item);
    const amount = (amounts.get(name) ?? 0) + amountOf(item);
    amounts.set(name, amount);
    if (amount > (heaviest?.amount ?? 0)) heaviest = { name, amount };
  }
  return heaviest;
}
