import { expect, test, vi } from 'vitest';
import { nodeTimers } from '../../node/node-time.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { CopyWriter, type Destination } from './copy-writer.ts';

test('the next request waits for as long as a quota says', async () => {
  const responses = [{ topicId: 'id', partitionResponses: [{ index: 0, errorCode: 0 }] }];
  const askOnce = vi.fn(async () => ({ responses, throttleTimeMs: 60_000 }));
  const paused = Promise.withResolvers<[delayMs: number, resume: () => void]>();
  const after = (...timer: [number, () => void]) => {
    paused.resolve(timer);
    return { cancel() {} };
  };
  const client = { askOnce, timeoutMs: 1000, timers: { soon: nodeTimers.soon, after } };
  const writer = new CopyWriter({ fork: () => client } as unknown as KafkaClient);
  const to = { topicId: 'id', partition: 0, leader: { nodeId: 1 }, hasEnded: false } as Destination;
  const stored = Promise.withResolvers<void>();
  writer.write(to, [new Uint8Array(2 ** 21), new Uint8Array(1)], stored.resolve);
  const [delayMs, resume] = await paused.promise;
  expect([delayMs, askOnce.mock.calls.length]).toEqual([60_000, 1]);
  resume();
  await stored.promise;
});
