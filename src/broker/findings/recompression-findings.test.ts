import { expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { recompressionFindings } from './recompression-findings.ts';

test('names the topics whose codec the next feature level turns on', () => {
  const broker = new FakeBroker();
  broker.addTopic('own', [1], { 'compression.type': 'zstd' });
  broker.addTopic('inheriting', [1]);
  broker.addTopic('unchanged', [1], { 'compression.type': 'producer' });
  const sources = { cluster: broker.services.cluster, fileValues: new Map([['compression.type', 'lz4']]) };
  broker.featureLevel = LEVEL.recompression - 1;
  expect([...recompressionFindings(sources)]).toMatchObject([
    { code: 'recompression-pending', problem: expect.stringMatching(/: inheriting \(lz4\), own \(zstd\)$/) },
  ]);
  broker.featureLevel = LEVEL.recompression;
  expect([...recompressionFindings(sources)]).toEqual([]);
});

test('reports a thread that fails or lags', () => {
  const recompressor = { metrics: {} as never, waitingBytes: 1, behindMs: 6000, recentFailure: 'Out of memory' };
  expect([...recompressionFindings({ cluster: new FakeBroker().services.cluster, recompressor })]).toMatchObject([
    { code: 'recompression-fails', cause: 'Out of memory' },
    { code: 'recompression-behind' },
  ]);
});
