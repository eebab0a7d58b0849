/** What an application did during an outage, and the outcome that follows from it. */
import type { Client } from './clients.ts';

/** So many sends in a row reach every partition, also if their keys choose it. */
export const STREAK = 20;
export const ROLES = ['producer', 'consumer'] as const;

export type Role = (typeof ROLES)[number];
export type State = 'works' | 'ended' | 'keeps failing';
export type States = Readonly<Record<Role, State>>;

export interface Send {
  readonly value: string;
  readonly beganMs: number;
  readonly endedMs: number;
  readonly error?: string;
}

export interface History {
  /** The sends that have returned. */
  readonly sends: Send[];
  /** When the consumer first had each value. */
  readonly receivedMs: Map<string, number>;
  /** The last error of each program that has ended. */
  readonly ends: Partial<Record<Role, string>>;
}

export interface Circumstances {
  readonly beganMs: number;
  /** When all brokers served again. */
  readonly healedMs: number;
  /** The values in the topic, read after the last send of the history. */
  readonly stored: readonly (string | null)[];
  readonly promise: Client['promise'];
}

export interface Outcome extends States {
  /** The longest time from a send until the consumer had its record or, if that never came, the next one. */
  readonly pauseMs: number;
  readonly failedSends: number;
  /** Acknowledged records that the topic does not have. */
  readonly lost: number;
  /** Acknowledged records of the topic that the consumer passed over. */
  readonly skipped: number;
  /** Surplus copies of records in the topic. */
  readonly duplicates: number;
  readonly errors: readonly string[];
}

export const works = (states: States): boolean => ROLES.every((role) => states[role] === 'works');

export function total(outcomes: readonly Outcome[], count: 'failedSends' | 'lost' | 'skipped' | 'duplicates'): number {
  return outcomes.reduce((sum, outcome) => sum + outcome[count], 0);
}

/** Judges by the sends since `fromMs`. A consumer that was given too little to read counts as working. */
export function statesSince({ sends, receivedMs, ends }: History, fromMs: number): States {
  const recent = since(sends, fromMs);
  const acknowledged = recent.filter(isAcknowledged);
  const isSending = lastStreak(recent, isAcknowledged) >= 0;
  const isReading = acknowledged.length < STREAK || lastStreak(acknowledged, ({ value }) => receivedMs.has(value)) >= 0;
  const stateOf = (role: Role, isWorking: boolean): State =>
    role in ends ? 'ended' : isWorking ? 'works' : 'keeps failing';
  return { producer: stateOf('producer', isSending), consumer: stateOf('consumer', isReading) };
}

export function outcomeOf(history: History, { beganMs, healedMs, stored, promise }: Circumstances): Outcome {
  const { sends, receivedMs, ends } = history;
  const values = new Set(stored);
  const isReceived = ({ value }: Send): boolean => receivedMs.has(value);
  const failures = since(sends, beganMs).flatMap(({ error }) => error ?? []);
  const passed = sends.slice(0, Math.max(0, lastStreak(sends, isReceived)));
  return {
    ...statesSince(history, healedMs),
    pauseMs: longestPause(since(sends, beganMs), receivedMs),
    failedSends: failures.length,
    lost: promise === 'nothing' ? 0 : sends.filter((send) => isAcknowledged(send) && !values.has(send.value)).length,
    skipped: passed.filter((send) => isAcknowledged(send) && values.has(send.value) && !isReceived(send)).length,
    duplicates: stored.length - values.size,
    errors: [...Object.entries(ends).map(([role, error]) => `The ${role} ended: ${error}`), ...new Set(failures)],
  };
}

function isAcknowledged({ error }: Send): boolean {
  return error === undefined;
}

function since(sends: readonly Send[], fromMs: number): Send[] {
  return sends.filter(({ endedMs }) => endedMs >= fromMs);
}

/** The index at which the last streak of matching sends begins, or -1. */
function lastStreak(sends: readonly Send[], matches: (send: Send) => boolean): number {
  return sends.findLastIndex((_, at) => at + STREAK <= sends.length && sends.slice(at, at + STREAK).every(matches));
}

function longestPause(sends: readonly Send[], receivedMs: ReadonlyMap<string, number>): number {
  let longestMs = 0;
  let waitingSinceMs: number | undefined;
  for (const { value, beganMs } of sends) {
    waitingSinceMs ??= beganMs;
    if (!receivedMs.has(value)) continue;
    longestMs = Math.max(longestMs, receivedMs.get(value)! - waitingSinceMs);
    waitingSinceMs = undefined;
  }
  return longestMs;
}
