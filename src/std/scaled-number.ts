/** Turns the text of a JSON number into an integer count of small units, without going through a double. */

/** A double keeps every integer of this many digits. */
const DIGITS_EXACT = 15;
export const JSON_NUMBER = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/;

export interface ScaledNumber {
  readonly value: number | bigint;
  readonly isExact: boolean;
}

/** `text` times 10^`scale`, rounded half away from zero. Undefined if it is no number or needs more digits. */
export function scaledNumber(text: string, scale: number, precision: number): ScaledNumber | undefined {
  const match = JSON_NUMBER.exec(text);
  if (match === null) return undefined;
  const [, sign, whole, fraction = '', exponent = '0'] = match;
  const digits = whole === '0' ? fraction.replace(/^0+/, '') : whole + fraction;
  const length = digits.length - fraction.length + Number(exponent) + scale;
  if (digits === '' || length < 0) return { value: 0, isExact: digits === '' };
  if (length > precision) return undefined;
  const cut = digits.slice(length);
  let kept = digits.slice(0, length).padEnd(length, '0') || '0';
  if (cut >= '5') kept = String(BigInt(kept) + 1n);
  if (kept.length > precision) return undefined;
  const value = kept.length <= DIGITS_EXACT ? Number(sign + kept) : BigInt(sign + kept);
  return { value, isExact: cut === '' || !/[1-9]/.test(cut) };
}
