import { beforeEach, expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import type { MetadataResponse } from '../../kafka-protocol/messages/metadata.ts';
import { metadataHandler } from './metadata.ts';

const PLATFORMATIC = { apiVersionsVersion: 3, softwareName: 'platformatic-kafka' };
const UNNAMED = { apiVersionsVersion: undefined };

let broker: FakeBroker;
beforeEach(() => {
  broker = new FakeBroker();
  broker.addTopic('t', [2]);
  broker.setLive(2, false);
});

function metadata(version: number, facts: { apiVersionsVersion: number | undefined }) {
  const context = { ...broker.context(version), connection: { openedMs: 0, ...facts } };
  return metadataHandler(broker.services).handle({ topics: null }, context) as MetadataResponse;
}

const listed = (...sender: Parameters<typeof metadata>) => metadata(...sender).brokers.map(({ nodeId }) => nodeId);

test.each([
  ['its first connection', PLATFORMATIC],
  ['a later connection', UNNAMED],
])('a lost broker is listed to @platformatic/kafka on %s for nine seconds', async (_, facts) => {
  await broker.time.runFor(8_999);
  expect(metadata(12, facts)).toMatchObject({
    brokers: [{ nodeId: 1 }, { nodeId: 3 }, { nodeId: 2, host: 'host2' }],
    topics: [{ partitions: [{ leaderId: -1, offlineReplicas: [2] }] }],
  });
  await broker.time.runFor(1);
  expect(listed(12, facts)).toEqual([1, 3]);
});

test.each([
  ['Java', 13, { apiVersionsVersion: 4, softwareName: 'apache-kafka-java' }],
  ['kafkajs', 6, UNNAMED],
])('a lost broker is not listed to %s', (_, version, facts) => {
  expect(listed(version, facts)).toEqual([1, 3]);
});

test('a broker that has returned is listed once', () => {
  broker.setLive(2, true);
  expect(listed(12, PLATFORMATIC).sort()).toEqual([1, 2, 3]);
});
