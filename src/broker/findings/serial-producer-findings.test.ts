import { expect, test } from 'vitest';
import type { Finding } from '../../admin-api/finding.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { GatewayMetrics } from '../gateway/gateway-metrics.ts';
import { serialProducerFindings } from './serial-producer-findings.ts';

const BUSY = { clientId: 'web', producerId: 7, bytes: 200, responseMs: 5, gapMs: 1, forMs: 31_000 };

class Scene {
  nowMs = 0;
  readonly gateway = new GatewayMetrics({ monotonicMs: () => this.nowMs });

  get findings(): Finding[] {
    return [...serialProducerFindings(this)];
  }

  async send(load: Partial<typeof BUSY>, clients = 1): Promise<void> {
    const { clientId, producerId, bytes, responseMs, gapMs, forMs } = { ...BUSY, ...load };
    const records = encodeRecordBatch([{ timestamp: 1, value: Buffer.alloc(bytes) }], { producerId });
    const topicData = [
      {
        name: 'orders',
        topicId: '',
        partitionData: [{ index: 0, records, jobIds: new Uint8Array(0), partitionCount: -1, mirrorOf: '' }],
      },
    ];
    const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData };
    const senders = Array.from({ length: clients }, (_, index) => ({
      clientId: `${index}-${clientId}`,
      connection: { openedMs: 0, apiVersionsVersion: 2 },
    }));
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs; this.nowMs += gapMs) {
      const response = Promise.resolve();
      for (const sender of senders) this.gateway.serialProducers.observe(request, sender, response);
      this.nowMs += responseMs;
      await response;
    }
  }
}

test('names a producer that sends back to back, until a minute after it has stopped', async () => {
  const scene = new Scene();
  await scene.send({ clientId: 'web\nshop' });
  expect(scene.findings).toMatchObject([
    { code: 'kafkajs-serial-sends', severity: 'notice', problem: expect.stringContaining('"0-web\\nshop"') },
  ]);
  scene.nowMs += 60_000;
  expect(scene.findings).toEqual([]);
});

test.each([
  ['a burst', { forMs: 25_000 }],
  ['a producer with time to spare', { gapMs: 10 }],
  ['large requests', { bytes: 20_000 }],
  ['a producer without idempotence', { producerId: -1 }],
  ['a stalled cluster', { responseMs: 500 }],
])('ignores %s', async (_, load) => {
  const scene = new Scene();
  await scene.send(load);
  expect(scene.findings).toEqual([]);
});

test('limits the number and the length of client ids', async () => {
  const scene = new Scene();
  await scene.send({ clientId: 'x'.repeat(30_000), responseMs: 90 }, 120);
  expect(scene.findings[0]?.problem).toMatch(/^.{500,700} and 95 more$/);
});
