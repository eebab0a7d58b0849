import { describe, expect, it } from 'vitest';
import { type Attributes, type EventType, type HistoryEvent, Mark } from '../history/history.ts';
import { checkHistory } from './check-history.ts';

type Step = Record<string, unknown>;

function violationsOf(...steps: readonly Step[][]): object {
  const events = steps.flat().map((step, index) => ({ ...step, index, time: index }) as HistoryEvent);
  return checkHistory(events).counts;
}

let process = 0;
function operation(
  f: string,
  value: unknown,
  type: EventType,
  invoked: Attributes = {},
  ended: Attributes = {},
): Step[] {
  process++;
  return [
    { process, type: 'invoke', f, value, ...invoked },
    { process, type, f, value, ...ended },
  ];
}

const mark = (f: string, value: unknown): Step[] => [{ process: 'nemesis', type: 'info', f, value }];
/** The values of keys 0, 1 and 2 in the end. */
const stored = (...logs: number[][]): Step[] => [
  ...operation('poll', [['poll', { ...logs.map((log) => log.map((value, offset) => [offset, value])) }]], 'ok'),
  ...mark(Mark.finalReads, [0, 1, 2]),
];

describe('keyless sends to a topic with the keys 0 and 1', () => {
  const sends = [10, 11].map((value) => ['send', 0, value]);
  const send = (): Step[] => operation('send', sends, 'ok', { keyless: { 0: 2 }, mayDuplicate: true });

  it.each([
    ['in any partition, also in several', [[11], [10, 11]], {}],
    ['missing', [[], [10]], { unseen: 1 }],
    ['in another topic', [[10], [], [11]], { unseen: 1, 'never-sent': 1 }],
  ])('with a record %s', (_, logs, expected) => {
    expect(violationsOf(send(), stored(...logs))).toEqual(expected);
  });
});

describe('a keyed, idempotent send that is stored twice', () => {
  const sends = [['send', 0, 10]];

  it('is a violation if it resolved', () => {
    expect(violationsOf(operation('send', sends, 'ok'), stored([10, 10]))).toEqual({ duplicate: 1 });
  });

  it('is allowed if kafkajs gave it up', () => {
    expect(violationsOf(operation('send', sends, 'info', {}, { mayDuplicate: true }), stored([10, 10]))).toEqual({});
  });
});

describe('a kafkajs transaction with the values 1, 2 and 3', () => {
  it.each<[EventType, number[][], object]>([
    ['ok', [[1, 3], [2]], {}],
    ['fail', [], {}],
    ['info', [], {}],
    ['info', [[1, 2, 3]], {}],
    ['ok', [], { 'lost-transaction': 1 }],
    ['ok', [[1, 3]], { 'torn-transaction': 1 }],
    ['info', [[2]], { 'torn-transaction': 1 }],
    ['fail', [[2]], { 'dirty-read': 1 }],
    ['ok', [[1, 2, 3], [2]], { duplicate: 1 }],
    ['ok', [[1, 3, 2]], { 'sequence-reordered': 1 }],
    ['ok', [[1, 2, 3, 4]], { 'never-sent': 1 }],
  ])('that ends with %s and is read as %j gives %j', (type, partitions, expected) => {
    const transaction = operation('kafkajs-transaction', [1, 2, 3], type);
    expect(violationsOf(transaction, mark(Mark.committedValues, partitions))).toEqual(expected);
  });
});
