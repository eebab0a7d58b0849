import { expect, it } from 'vitest';
import { Journal } from './journal.ts';
import type { Problem } from './problem.ts';

const FAILING = { key: 'queue-jobs-failing mailer', group: 'mailer', level: 'act', title: 'fails' } as Problem;
const DYING = { ...FAILING, key: 'queue-jobs-dying mailer', title: 'dies' };

function watch() {
  const journal = new Journal();
  const mailer = { isShareGroup: true, acceptedAtMs: 0, outlook: () => ({ kind: 'keeps-up' }) };
  let atMs = 0;
  function poll(problems: readonly Problem[], state = 'up'): string[] {
    atMs += 5000;
    const look = { atMs, brokers: [{ id: 1, state }], partitions: [], topics: new Map(), groups: [] };
    journal.see(look as never, problems, new Map([['mailer', mailer as never]]));
    return journal.solved.map(({ title }) => title);
  }
  return { poll, succeed: () => Object.assign(mailer, { acceptedAtMs: atMs }) };
}

it('calls no problem solved while a broker cannot be checked', () => {
  const { poll } = watch();
  poll([{ key: 'broker-away 1', level: 'act', title: 'offline' } as Problem], 'away');
  expect(poll([], 'away')).toEqual([]);
  expect(poll([])).toEqual(['offline']);
});

it("calls a queue's problem solved only when a job has succeeded, and no other has taken its place", () => {
  const { poll, succeed } = watch();
  poll([FAILING]);
  expect(poll([])).toEqual([]);
  poll([DYING]);
  succeed();
  expect(poll([DYING])).toEqual([]);
  expect(poll([])).toEqual(['dies', 'fails']);
});
