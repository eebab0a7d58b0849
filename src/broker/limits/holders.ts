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

const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/gi;

/**
 * Replaces the parts of a name that look generated: `web-7f3a-12` and `web-90c1-4` both give `web-*`. Programs
 * that leak often invent a name each time, and must still count as one user.
 */
export function namePattern(name: string): string {
  return shortened(name)
    .replace(UUID, '*')
    .replace(/[a-z\d]+/gi, wordPattern)
    .replace(/\*(?:[-_.:]\*)+/g, '*');
}

function wordPattern(word: string): string {
  const isVersion = /^v\d{1,2}$/i.test(word);
  if (isVersion || !/\d/.test(word)) return word;
  return /^[a-z]{4,}\d+$/i.test(word) ? word.replace(/\d+/, '*') : '*';
}
