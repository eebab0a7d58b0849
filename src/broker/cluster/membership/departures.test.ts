import { beforeEach, expect, test, vi } from 'vitest';
import type { LivenessListener } from '../../../raft/raft-group.ts';
import { type BrokerId, brokerId } from '../../../std/brands.ts';
import { DEPARTURE, Departures } from './departures.ts';

const [STAYING, STOPPING, EARLIER_RELEASE] = [brokerId(1), brokerId(2), brokerId(3)];

let nowMs: number;
let startedAtMs: number;
let livenessChanged: LivenessListener;
let departures: Departures;

beforeEach(async () => {
  [nowMs, startedAtMs] = [1_000, 0];
  const handlers = new Map<BrokerId, (from: BrokerId, payload: Uint8Array) => Promise<Uint8Array>>();
  const open = (id: BrokerId) =>
    new Departures(
      {
        brokerId: id,
        clock: { monotonicMs: () => nowMs, wallMs: () => nowMs },
        timers: { after: () => ({ cancel() {} }) },
        raft: {
          serve: (_, handler) => void handlers.set(id, handler),
          request: (to, _, payload) => handlers.get(to)?.(id, payload) ?? Promise.reject(new Error('Unknown service')),
          startsOf: (_, withinMs) => Number(startedAtMs >= nowMs - withinMs),
          onBrokerLivenessChanged: (listener) => {
            if (id === STAYING) livenessChanged = listener;
          },
        },
      },
      DEPARTURE,
    );
  departures = open(STAYING);
  await open(STOPPING).announce([EARLIER_RELEASE, STAYING]);
});

test('a departure is heard although another peer does not know the call', () => {
  expect([STOPPING, EARLIER_RELEASE].map((broker) => departures.has(broker))).toEqual([true, false]);
});

test('a departure ends with a restart during which the broker stayed live', () => {
  startedAtMs = nowMs + 200;
  nowMs += 300;
  expect(departures.has(STOPPING)).toBe(false);
});

test('a departure ends when a broker with that id becomes live', () => {
  livenessChanged(STOPPING, true, 100);
  expect(departures.has(STOPPING)).toBe(false);
});

test('a broker whose Raft driver has failed stops waiting for its peers after 250 ms', async () => {
  const after = vi.fn((_delayMs: number, _callback: () => void) => ({ cancel() {} }));
  const failed = new Departures(
    {
      brokerId: STOPPING,
      clock: { monotonicMs: () => 0, wallMs: () => 0 },
      timers: { after },
      raft: { serve() {}, request: () => new Promise(() => {}), startsOf: () => 0, onBrokerLivenessChanged() {} },
    },
    DEPARTURE,
  );
  const announced = failed.announce([STAYING]);
  const [delayMs, expire] = after.mock.calls[0]!;
  expire();
  expect([delayMs, await announced]).toEqual([250, undefined]);
});

test('a departure expires after five seconds', () => {
  nowMs += 4_999;
  expect(departures.has(STOPPING)).toBe(true);
  nowMs += 1;
  expect(departures.has(STOPPING)).toBe(false);
});
