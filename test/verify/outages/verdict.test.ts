import { expect, test } from 'vitest';
import type { Client } from './clients.ts';
import { type History, type Outcome, outcomeOf, STREAK } from './outcome.ts';
import { problemsOf } from './verdict.ts';

const SENDS = 3 * STREAK;
const HEALED_AT = STREAK;

interface Run {
  readonly fails?: (n: number) => boolean;
  readonly unread?: (n: number) => boolean;
  readonly unstored?: (n: number) => boolean;
  readonly surplus?: readonly string[];
  readonly sends?: number;
  readonly ends?: History['ends'];
  readonly promise?: Client['promise'];
}

/** Send number n begins at second n, and its record arrives 10 ms later. */
function outcome(run: Run = {}): Outcome {
  const { fails, unread, unstored, surplus = [], ends = {}, promise = 'exactly once' } = run;
  const numbers = Array.from({ length: run.sends ?? SENDS }, (_, n) => n);
  const sends = numbers.map((n) => ({
    value: `${n}`,
    beganMs: n * 1000,
    endedMs: n * 1000 + 5,
    ...(fails?.(n) && { error: 'no leader' }),
  }));
  const stored = numbers.filter((n) => !fails?.(n) && !unstored?.(n));
  const receivedMs = new Map(stored.filter((n) => !unread?.(n)).map((n) => [`${n}`, n * 1000 + 10]));
  const history: History = { sends, receivedMs, ends };
  return outcomeOf(history, {
    beganMs: 0,
    healedMs: HEALED_AT * 1000,
    stored: [...stored.map(String), ...surplus],
    promise,
  });
}

const problems = (flotilla: Run, kafka: Run | undefined, isGraceful = false): string[] =>
  problemsOf(
    { promise: flotilla.promise ?? 'exactly once' },
    { isGraceful },
    [outcome(flotilla)],
    kafka ? [outcome(kafka)] : [],
  );

test.each<[string, Run, string]>([
  ['a consumer that ends', { ends: { consumer: 'refused' } }, 'The consumer ended'],
  ['a producer that ends', { ends: { producer: 'panic' } }, 'The producer ended'],
  ['a send that hangs', { sends: HEALED_AT }, 'The producer keeps failing'],
  ['a producer that fails on one partition', { fails: (n) => n > 5 && n % 3 === 0 }, 'The producer keeps failing'],
  ['a consumer that stalls on one partition', { unread: (n) => n > 5 && n % 3 === 0 }, 'The consumer keeps failing'],
])('%s is a problem, unless Kafka has it too', (_, run, problem) => {
  expect(problems(run, {})).toEqual([`${problem} only on Flotilla`]);
  expect(problems(run, undefined)).toEqual([`${problem} on Flotilla, and Kafka was not run`]);
  expect(problems(run, run)).toEqual([]);
  expect(problems({}, run)).toEqual([]);
});

test('a broken producer on Kafka does not excuse a broken consumer', () => {
  expect(problems({ ends: { consumer: 'refused' } }, { ends: { producer: 'panic' } })).toEqual([
    'The consumer ended only on Flotilla',
  ]);
});

test('any copy counts, and a client without an outcome does not pass', () => {
  const judge = problemsOf.bind(null, { promise: 'nothing' }, { isGraceful: false });
  const [fine, ended] = [outcome(), outcome({ ends: { consumer: 'refused' } })];
  expect(judge([fine, ended], [fine, fine])).toEqual(['The consumer ended only on Flotilla']);
  expect(judge([ended, ended], [fine, ended])).toEqual([]);
  expect(judge([], [fine])).toEqual(['It was not observed on Flotilla']);
});

test('failed sends lengthen the pause, and are a problem only in a graceful outage', () => {
  const run: Run = { fails: (n) => n >= 5 && n < 8 };
  expect(outcome(run)).toMatchObject({ failedSends: 3, pauseMs: 3_010 });
  expect(problems(run, {})).toEqual([]);
  expect(problems(run, {}, true)).toEqual(['Sends failed only on Flotilla']);
  expect(problems(run, run, true)).toEqual([]);
});

test.each<[Run, string]>([
  [{ unstored: (n) => n === 5 }, 'Acknowledged records were lost'],
  [{ unread: (n) => n === 5 }, 'The consumer skipped acknowledged records'],
  [{ surplus: ['5'] }, 'Records were stored twice'],
])('Kafka does not excuse a broken promise: %#', (run, problem) => {
  expect(problems(run, run)).toEqual([problem]);
});

test('what the settings do not promise is no problem, nor is a record on its way', () => {
  expect(problems({ unstored: (n) => n === 5, promise: 'nothing' }, {})).toEqual([]);
  expect(problems({ surplus: ['5'], promise: 'at least once' }, {})).toEqual([]);
  expect(problems({ unread: (n) => n === SENDS - 1 }, {})).toEqual([]);
});
