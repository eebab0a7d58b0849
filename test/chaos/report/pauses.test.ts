import { expect, it } from 'vitest';
import type { Attributes, HistoryEvent } from '../history/history.ts';
import type { FaultRecord } from '../nemesis/nemesis.ts';
import { checkProgress, findPauses, longestPausesMs } from './pauses.ts';

const SECOND = 1e9;
const KAFKAJS = { kafkajs: 'keyed' };

/** The record's value is the second in which it was sent. */
const send = (from: number, to: number, type: string, attributes: Attributes = {}) => ({
  from,
  to,
  type,
  f: 'send',
  value: [['send', 0, from]],
  ...attributes,
});
const poll = (at: number, value: number, attributes: Attributes = {}) => ({
  from: at,
  to: at,
  type: 'ok',
  f: 'poll',
  value: [['poll', { 0: [[value, value]] }]],
  ...attributes,
});

/** The load ends after 30 s. */
function pausesOf(...operations: { from: number; to: number }[]) {
  const events = operations
    .flatMap((each, process) => [
      { ...each, process, time: each.from * SECOND, type: 'invoke', final: undefined },
      { ...each, process, time: each.to * SECOND },
    ])
    .sort((a, b) => a.time - b.time);
  return findPauses(events.map((event, index) => ({ ...event, index })) as unknown as HistoryEvent[], [0], 30 * SECOND);
}

it('counts failed sends as part of a pause, but neither idle time nor the progress of other clients', () => {
  const pauses = pausesOf(send(1, 4, 'info', KAFKAJS), send(5, 8, 'ok', KAFKAJS), send(2, 3, 'ok'), send(20, 22, 'ok'));
  expect(longestPausesMs(pauses, [])).toMatchObject({ sends: 2_000, kafkajsSends: 7_000 });
});

it('notices a consumer that only repeats old records until the end', () => {
  const group = { group: 'g' };
  const pauses = pausesOf(
    send(1, 2, 'ok'),
    send(4, 5, 'ok'),
    poll(3, 1),
    poll(7, 4),
    poll(3, 1, group),
    poll(20, 1, group),
    poll(40, 4, { final: true }),
  );
  expect(longestPausesMs(pauses, [])).toMatchObject({ delivery: 2_000, kafkajsDelivery: 25_000 });
});

it('fails a client that stands still during a fault, unless the harness stalled', () => {
  const fault: FaultRecord = {
    kind: 'cut',
    brokers: [1],
    from: 5 * SECOND,
    to: 20 * SECOND,
    evidence: 'held',
    recoverFrom: 'begin',
    pauseMsMax: 10_000,
  };
  const pauses = pausesOf(send(1, 2, 'info', KAFKAJS), send(15, 29, 'ok'));
  expect(checkProgress(pauses, [fault], [])).toEqual([
    'The kafkajs producer keyed made no progress for 15000 ms during "cut", which allows 10000 ms',
  ]);
  expect(checkProgress(pauses, [fault], [{ from: 6 * SECOND, to: 12 * SECOND }])).toEqual([]);
});
