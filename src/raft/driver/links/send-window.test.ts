import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SendWindow, WINDOW_BYTES_MIN } from './send-window.ts';

const MESSAGE = [new Uint8Array(16 * 1024)];

/** A sender that always has more, on a link with an endless queue. */
function linkWith(roundTripMs: number) {
  const link = { nowMs: 0, freeMs: 0, bytesPerMs: 0 };
  const receiptsMs: number[] = [];
  const window = new SendWindow({
    nowMs: () => link.nowMs,
    send: () => {
      link.freeMs = Math.max(link.freeMs, link.nowMs) + MESSAGE[0]!.length / link.bytesPerMs;
      return true;
    },
    requestReceipt: () => receiptsMs.push(Math.max(link.freeMs, link.nowMs) + roundTripMs) > 0,
  });
  return (bytesPerMs: number, durationMs: number) => {
    link.bytesPerMs = bytesPerMs;
    const { deliveredBytes } = window;
    let queueMs = 0;
    for (const endMs = link.nowMs + durationMs; link.nowMs < endMs; link.nowMs += 5) {
      for (; receiptsMs[0]! <= link.nowMs; receiptsMs.shift()) window.receiptArrived();
      while (window.roomBytes > 0) window.send(MESSAGE);
      window.flush();
      queueMs = Math.max(queueMs, link.freeMs - link.nowMs);
    }
    return { queueMs, usedShare: (window.deliveredBytes - deliveredBytes) / bytesPerMs / durationMs };
  };
}

test('keeps a link busy and its queue short, also after its rate has changed', async () => {
  const bytesPerMs = fc.integer({ min: 500, max: 10_000 });
  await fc.assert(
    fc.property(fc.nat(200), bytesPerMs, bytesPerMs, (roundTripMs, first, second) => {
      const run = linkWith(roundTripMs);
      run(first, 5_000);
      run(second, 15_000);
      const { queueMs, usedShare } = run(second, 10_000);
      expect(usedShare).toBeGreaterThan(0.95);
      expect(queueMs).toBeLessThan(600);
    }),
    { numRuns: 30 },
  );
});

test('asks again for a receipt that the transport had no room for', () => {
  let hasRoom = false;
  const window = new SendWindow({ nowMs: () => 0, send: () => true, requestReceipt: () => hasRoom });
  window.send([new Uint8Array(WINDOW_BYTES_MIN)]);
  window.receiptArrived();
  expect(window.roomBytes).toBe(0);
  hasRoom = true;
  window.flush();
  window.receiptArrived();
  expect(window.roomBytes).toBeGreaterThan(WINDOW_BYTES_MIN);
});
