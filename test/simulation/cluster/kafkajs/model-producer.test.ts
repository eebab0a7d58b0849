import { createRequire } from 'node:module';
import { describe, expect, it } from 'vitest';
import {
  EXACTLY_ONCE,
  judgeKafkajs,
  STEP_MS,
  sendsResolve,
  startKafkajs,
} from '../../stories/kafkajs/kafkajs-stage.ts';
import { StoryCluster } from '../../stories/story-cluster.ts';
import { RETRIABLE_CODES } from './client-failure.ts';
import { DEFAULT_SETTINGS } from './client-process.ts';
import { exemptClients } from './kafkajs-admin.ts';
import { countSends } from './send-coverage.ts';

const require = createRequire(import.meta.url);

describe('The model of kafkajs', () => {
  it('retries the error codes that kafkajs retries', () => {
    const codes: { code: number; retriable: boolean }[] = require('kafkajs/src/protocol/error').errorCodes;
    expect([...RETRIABLE_CODES]).toEqual(codes.filter(({ retriable }) => retriable).map(({ code }) => code));
  });

  it('has the default backoff of kafkajs', () => {
    const { initialRetryTime, retries } = require('kafkajs/src/retry/defaults');
    expect(DEFAULT_SETTINGS).toMatchObject({ initialRetryMs: initialRetryTime, retries });
  });

  it('loses records of a resolved send when it gets true leaders and one of them dies during the send', async () => {
    const cluster = new StoryCluster(1);
    const sender = { ...EXACTLY_ONCE, count: 61, settings: { ...DEFAULT_SETTINGS, metadataMaxAgeMs: 1_500 } } as const;
    const workload = await startKafkajs(cluster, 3, { senders: [sender] }, true);
    await cluster.retry(async () => (await exemptClients(cluster.client, '*')) || undefined, STEP_MS, 'No exemption');
    await cluster.time.runFor(2_000);
    const leader = cluster.leaderOf(workload.topics[0])!;
    leader.pause();
    await cluster.time.runFor(300);
    leader.crash(cluster.random, false);
    await sendsResolve(cluster, workload, 1);
    await judgeKafkajs(cluster, workload);
    expect(countSends(workload.ledger).lostWithoutGateway).toBeGreaterThan(0);
  });
});
