import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../format.ts';
import { BrokerTrack } from './broker-track.ts';

function filled(usedAt: (minute: number) => number): BrokerTrack {
  const track = new BrokerTrack();
  for (let minute = 0; minute <= 10; minute++) {
    track.seeDisk(minute * MINUTE_MS, { totalBytes: 1000, freeBytes: 1000 - usedAt(minute), bytesByTopic: new Map() });
  }
  return track;
}

it('forecasts a full disk from steady growth, but not from one burst', () => {
  expect(filled((minute) => 870 + minute).fullInMs).toBe(2 * HOUR_MS);
  expect(filled((minute) => (minute < 8 ? 100 : 900)).fullInMs).toBeUndefined();
});

it('computes load from counter deltas, but not across a restart', () => {
  const track = new BrokerTrack();
  const load = (startedAtMs: number, cpuMs: number, counts: number[]) => ({
    startedAtMs,
    cpuMs,
    freeBytesMin: 0,
    flushes: { boundsMs: [1, 2, 4], counts },
  });
  track.seeLoad(0, load(1, 9000, [0, 0, 500, 0]));
  track.seeLoad(5000, load(1, 10_000, [900, 99, 501, 0]));
  expect([track.cpuShare, track.flushMs]).toEqual([0.2, 2]);
  track.seeLoad(10_000, load(2, 100, [1, 0, 0, 0]));
  expect([track.cpuShare, track.flushMs]).toEqual([undefined, undefined]);
});
