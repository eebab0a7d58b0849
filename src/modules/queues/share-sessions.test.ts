import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { type ShareSession, ShareSessions } from './share-sessions.ts';

test("the heaviest group's session without locks makes room for another group", () => {
  const sessions = new ShareSessions({
    sessionsMax: 4,
    clock: new SimulatedTime(),
    releaseLocks: async () => undefined,
    lockHolders: () => new Set(['a', 'b', 'd']),
  });
  const open = (groupId: string, memberId: string) => sessions.enter({ groupId, memberId }, 0, { connectionId: 1 });
  const leaked = ['a', 'b', 'c', 'd'].map((id, at) => open(`web-${at}`, id) as ShareSession);
  expect(open('web-9', 'e')).toBe(ErrorCode.SHARE_SESSION_LIMIT_REACHED);
  expect(open('billing', 'f')).toMatchObject({ groupId: 'billing' });
  expect(open('reports', 'g')).toBe(ErrorCode.SHARE_SESSION_LIMIT_REACHED);
  expect(leaked.map((session) => sessions.isOpen(session))).toEqual([true, true, false, true]);
  expect(sessions.limits[0]!.finding(1)).toMatchObject({
    code: 'share-sessions-at-limit',
    problem: expect.stringContaining('group web-*, with 3'),
  });
});

test("a late request on a worker's abandoned connection does not replace its session", async () => {
  const clock = new SimulatedTime();
  const sessions = new ShareSessions({
    sessionsMax: 4,
    clock,
    releaseLocks: async () => {},
    lockHolders: () => new Set(),
  });
  const open = (connectionId: number) => sessions.enter({ groupId: 'g', memberId: 'm' }, 0, { connectionId });
  const session = Object.assign(open(2) as ShareSession, { isWorker: true });
  expect(open(1)).toBe(ErrorCode.SHARE_SESSION_NOT_FOUND);
  expect(sessions.isOpen(session)).toBe(true);
  await sessions.close(session, 'disconnected');
  expect(open(1)).toBe(ErrorCode.SHARE_SESSION_NOT_FOUND);
  expect(open(3)).toMatchObject({ connectionId: 3 });
});
