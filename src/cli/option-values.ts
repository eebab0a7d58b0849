/** Parsers for option values. Commander adds the option's name to their errors. */

import { InvalidArgumentError } from 'commander';
import type { ConfigChange } from '../client/configs.ts';
import { SCRAM_MECHANISMS, type ScramMechanism } from '../kafka-protocol/sasl/scram-keys.ts';
import { nodeClock } from '../node/node-time.ts';
import { DURATION, quantityOf } from '../std/quantities.ts';
import { parseWrittenDate } from './written-date.ts';

export function wholeNumber(least: number, most = Number.MAX_SAFE_INTEGER): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= least && value <= most) return value;
    throw new InvalidArgumentError(
      `Expected a whole number ${most === Number.MAX_SAFE_INTEGER ? `of at least ${least}` : `from ${least} to ${most}`}.`,
    );
  };
}

export function positiveNumber(text: string): number {
  const value = Number(text);
  if (text.trim() !== '' && value > 0 && Number.isFinite(value)) return value;
  throw new InvalidArgumentError('Expected a number above 0.');
}

/** `A..B`, inclusive. */
export function seedRange(text: string): readonly [first: number, last: number] {
  const match = /^(\d+)\.\.(\d+)$/.exec(text);
  const first = Number(match?.[1]);
  const last = Number(match?.[2]);
  if (first <= last) return [first, last];
  throw new InvalidArgumentError('Expected seeds as FIRST..LAST, such as 1..100.');
}

export function commaList(text: string): readonly string[] {
  return text.split(',').filter((word) => word !== '');
}

/** A repeated option adds to the list instead of replacing it. */
export function repeatable<T>(
  parse: (text: string) => readonly T[],
): (text: string, before?: readonly T[]) => readonly T[] {
  return (text, before = []) => [...new Set([...before, ...parse(text)])];
}

function numberList(what: string): (text: string) => readonly number[] {
  return (text) => {
    const ids = text.split(',').map((word) => (/^\d+$/.test(word.trim()) ? Number(word) : Number.NaN));
    if (ids.every((id) => id >= 0) && new Set(ids).size === ids.length) return ids;
    throw new InvalidArgumentError(`Expected distinct ${what}, such as 1,2,3.`);
  };
}

export const brokerList = numberList('broker ids');
export const partitionList = repeatable(numberList('partition numbers'));

export function signedNumber(text: string): number {
  if (/^[+-]?\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a whole number, such as 1 or -100.');
}

export function someText(text: string): string {
  if (text !== '') return text;
  throw new InvalidArgumentError('The value must not be empty.');
}

/** A shell passes `\t` on as two characters, and a real tab is hard to type. */
export function separatorText(text: string): string {
  return someText(text).replace(/\\(t|\\(?=t)|x[0-7][\da-fA-F])/g, (_, code: string) =>
    code.length === 1 ? code.replace('t', '\t') : String.fromCharCode(Number(`0${code}`)),
  );
}

export function keyAndValue(text: string): readonly [key: string, value: string] {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidArgumentError(`"${text}" is not KEY=VALUE.`);
  return [text.slice(0, at), text.slice(at + 1)];
}

/** `KEY=` resets the config to its default, and `KEY=[]` makes it empty. Durations and sizes may have units. */
export function collectConfig(text: string, previous: readonly ConfigChange[] = []): ConfigChange[] {
  const [name, value] = keyAndValue(text);
  if (name === 'cleanup.policy' && value === '') {
    throw new InvalidArgumentError(
      'Write cleanup.policy=[] to keep all records, or use flotilla configs reset for the default, which may delete them.',
    );
  }
  const quantity = quantityOf(name);
  const amount = quantity?.parse(value);
  if (quantity !== undefined && amount === undefined && /^\d.*[a-z]$/i.test(value))
    throw new InvalidArgumentError(`${name} has no such unit. Write it like ${quantity.examples}.`);
  const stored = value === '[]' ? '' : `${amount ?? value}`;
  return [...previous, { name, value: value === '' ? null : stored }];
}

function durationOf(text: string): number | undefined {
  const durationMs = Number(DURATION.parse(text));
  return Number.isSafeInteger(durationMs) ? durationMs : undefined;
}

export function duration(text: string): number {
  const durationMs = durationOf(text);
  if (durationMs !== undefined) return durationMs;
  throw new InvalidArgumentError(`Expected a duration such as ${DURATION.examples}.`);
}

/** Milliseconds since 1970 have 13 digits from 2001 to 2286. */
export function isTimestamp(text: string): boolean {
  return /^[1-9]\d{12}$/.test(text);
}

/** A date in ISO form, local unless it names a zone, a timestamp, or an age such as `15m`. Otherwise undefined. */
export function timeOf(text: string, nowMs: number): number | undefined {
  if (isTimestamp(text)) return Number(text);
  const ageMs = durationOf(text);
  if (ageMs !== undefined) return nowMs - ageMs;
  // Date.parse reads "12" as a month, 30 February as a day in March, and a date without a time as UTC.
  const [, date, time = '00:00'] = /^(\d{4}-\d\d-\d\d)(?:[T ](.+))?$/.exec(text) ?? [];
  const timeMs = Date.parse(`${date}T${time.replace(/ ?(UTC|GMT)$/, 'Z').replace(/ (?=[+-])/, '')}`);
  if (date === undefined || Number.isNaN(timeMs)) return undefined;
  return new Date(date).toISOString().startsWith(date) ? timeMs : undefined;
}

export function pointInTime(text: string): number {
  const timeMs = timeOf(text, nodeClock.wallMs());
  if (timeMs !== undefined) return timeMs;
  throw new InvalidArgumentError('Expected a time such as 2030-01-31T12:00:00Z, or an age such as 90s, 15m, 2h or 7d.');
}

/** An age is rejected, because `15m` would be in the past, and the job would run at once. */
export function jobTime(text: string): number {
  if (durationOf(text) !== undefined) throw new InvalidArgumentError('For a duration, use --delay.');
  const timeMs = timeOf(text, nodeClock.wallMs());
  if (timeMs !== undefined && isTimestamp(`${timeMs}`)) return timeMs;
  throw new InvalidArgumentError('Expected a time such as 2030-01-31T12:00:00Z, in the years 2002 to 2285.');
}

/** Scripts rely on two more rules for some options: a date alone is in UTC, and a date need not have the ISO form. */
export function pointInTimeOrUtcDate(text: string): number {
  return parseWrittenDate(text) ?? pointInTime(text.replace(/^\d{4}-\d\d-\d\d$/, '$&T00:00Z'));
}

export function oneMechanism(text: string): ScramMechanism {
  const mechanism = SCRAM_MECHANISMS.find(({ name }) => name === text.trim().toUpperCase());
  if (mechanism !== undefined) return mechanism;
  throw new InvalidArgumentError(`Expected ${SCRAM_MECHANISMS.map(({ name }) => name).join(' or ')}.`);
}
