import { expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { GatewayMetrics } from '../gateway/gateway-metrics.ts';
import { recompressionFindings } from './recompression-findings.ts';

test('names the topics that kafkajs read in the last hour, if it lacks their codec', () => {
  const broker = new FakeBroker();
  for (const codec of ['lz4', 'gzip', 'zstd']) broker.addTopic(codec, [1], { 'compression.type': codec });
  let nowMs = 0;
  const sources = { cluster: broker.services.cluster, gateway: new GatewayMetrics({ monotonicMs: () => nowMs }) };
  for (const topic of ['lz4', 'gzip', 'deleted']) sources.gateway.fetchedTopics.add(topic);
  expect([...recompressionFindings(sources)]).toMatchObject([
    { code: 'kafkajs-codec', problem: expect.stringMatching(/: lz4 \(lz4\)$/) },
  ]);
  nowMs = 3_600_000;
  expect([...recompressionFindings(sources)]).toEqual([]);
});

test('reports a thread that fails or lags', () => {
  const recompressor = { metrics: {} as never, waitingBytes: 1, behindMs: 6000, recentFailure: 'Out of memory' };
  expect([...recompressionFindings({ cluster: new FakeBroker().services.cluster, recompressor })]).toMatchObject([
    { code: 'recompression-fails', cause: 'Out of memory' },
    { code: 'recompression-behind' },
  ]);
});
