import { expect, test } from 'vitest';
import { type Call, checkCalls } from './check-calls.ts';

/** Each letter is a record. */
function call(values: string, offset: number, outcome: Call['outcome'] = 'acknowledged'): Call {
  const records = [...values].map((value) => ({ topic: 't', value }));
  return { records, returned: [{ topicName: 't', partition: 0, baseOffset: `${offset}` }], outcome };
}

test.each<[string, Call[], string, string[]]>([
  ['equal calls', [call('ab', 0), call('c', 2), call('c', 3)], 'abcc', []],
  ['a rejected call that is stored in part', [call('ab', -1, 'unknown')], 'a', []],
  ['a call taken for the retry of an equal one', [call('a', 0), call('a', 0)], 'a', ['lost', 'previous call']],
  ['a duplicate', [call('a', 0)], 'aa', ['twice']],
  ['an aborted record', [], 'a', ['abort']],
  ["the offset of a shared batch's first record", [call('a', 0), call('b', 0)], 'ab', ['not at the offset']],
  ['reordered calls', [call('a', 1), call('b', 0)], 'ba', ['previous call']],
  ['reordered records of a call', [call('ab', 0)], 'ba', ['not at the offset']],
])('%s', (_, calls, log, problems) => {
  const stored = [...log].map((value, offset) => ({ topic: 't', partition: 0, offset, value }));
  expect(checkCalls(calls, stored)).toEqual(problems.map((problem) => expect.stringContaining(problem)));
});
