/** Durations and sizes as people type them, on the command line and in the console. */

export interface Quantity {
  /** In milliseconds or bytes. Undefined unless the text is a number with a unit. */
  parse(text: string): bigint | undefined;
  /** In the largest unit that keeps the amount exact. */
  write(amount: bigint): string;
  readonly examples: string;
}

/** Each unit has its symbol first, and then its other names. */
type Units = readonly (readonly [size: number, symbol: string, ...names: string[]])[];

const DURATION_UNITS: Units = [
  [86_400_000, 'd', 'day', 'days'],
  [3_600_000, 'h', 'hour', 'hours'],
  [60_000, 'm', 'min', 'minute', 'minutes'],
  [1000, 's', 'second', 'seconds'],
  [1, 'ms'],
];
const SIZE_UNITS: Units = [
  [1e12, 'TB', 'tb'],
  [2 ** 40, 'TiB', 'tib'],
  [1e9, 'GB', 'gb'],
  [2 ** 30, 'GiB', 'gib'],
  [1e6, 'MB', 'mb'],
  [2 ** 20, 'MiB', 'mib'],
  [1e3, 'kB', 'KB', 'kb'],
  [2 ** 10, 'KiB', 'kib'],
  [1, 'B'],
];

export const DURATION: Quantity = quantity(DURATION_UNITS, '90s, 15m, 2h or 7d');
export const SIZE: Quantity = quantity(SIZE_UNITS, '500MB, 10GB or 1GiB');

/** What a config measures, going by its name. */
export function quantityOf(config: string): Quantity | undefined {
  return config.endsWith('.ms') ? DURATION : config.endsWith('.bytes') ? SIZE : undefined;
}

function quantity(units: Units, examples: string): Quantity {
  return {
    examples,
    parse(text) {
      const [, whole, fraction = '', unit] = /^(\d{1,19})(?:\.(\d{1,9}))? ?([a-zA-Z]+)$/.exec(text) ?? [];
      const [size] = units.find(([, ...names]) => names.includes(unit!)) ?? [];
      if (size === undefined) return undefined;
      return (BigInt(whole! + fraction) * BigInt(size)) / 10n ** BigInt(fraction.length);
    },
    write(amount) {
      const exact = units.filter(([size]) => amount % BigInt(size) === 0n);
      const [size, symbol] = exact.toSorted(([some], [other]) => other - some)[0]!;
      return `${amount / BigInt(size)}${symbol}`;
    },
  };
}
