/** Shows and reads the values of configs with their units. */
import { DURATION, quantityOf } from '../std/quantities.ts';
import { sizeText } from '../std/size-text.ts';
import { duration } from './format.ts';

/** For a reader, and so rounded. */
export function configText(name: string, value: string | null): string {
  const quantity = quantityOf(name);
  const amount = Number(value);
  if (!value) return 'empty';
  if (quantity === undefined || !(amount >= -1) || amount === 0) return value;
  if (amount < 0 || amount >= Number.MAX_SAFE_INTEGER) return 'no limit';
  if (quantity !== DURATION) return sizeText(amount);
  return amount < 1000 ? `${amount} ms` : duration(amount);
}

/** For a field, and so exact. */
export function typedValue(name: string, value: string): string {
  return (/^[1-9]\d*$/.test(value) && quantityOf(name)?.write(BigInt(value))) || value;
}

/** A number without a unit is rejected, because `3` would be 3 ms. Zero and negative numbers have meanings of their own. */
export function storedValue(name: string, typed: string): { value?: string; error?: string } {
  const quantity = quantityOf(name);
  const text = typed.trim();
  if (quantity === undefined || /^(0|-\d+)$/.test(text)) return { value: text };
  const amount = quantity.parse(text);
  return amount === undefined
    ? { error: `Enter a number with its unit, such as ${quantity.examples}` }
    : { value: `${amount}` };
}
