/** Sums up the jobs of one topic in a share group. */
import { LIMIT_CONFIGS } from '../../client/admin/group-limits.ts';
import { type SharePosition, sharePositions } from '../../client/admin/share-offsets.ts';
import { describeConfigs } from '../../client/configs.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { expectNone } from '../../client/request-error.ts';
import { nameOf, type TopicPartition } from '../../client/topic-partition.ts';
import { checkGroup } from '../options.ts';
import { find } from '../own-configs.ts';
import { needs } from '../permissions.ts';
import type { JobCounts } from '../queue.d.cts';
import { countUnstarted, RESET } from './count-unstarted.ts';

export async function countJobs(client: KafkaClient, topic: string, group: string): Promise<JobCounts> {
  checkGroup(group);
  const positions = await onlinePositions(client, topic, group);
  const configs = await describeConfigs(client, { kind: 'group', name: group }, [LIMIT_CONFIGS.paused, RESET]).catch(
    needs(`DescribeConfigs on group ${group}`, [], 'queue'),
  );
  const started = positions.filter(({ start }) => start !== null);
  if (started.some(({ counts }) => counts === null)) throw new Error('These brokers report no counts of jobs');
  const unstarted = positions.filter(({ start }) => start === null);
  const ahead = await countUnstarted(client, unstarted, find(configs, RESET));
  const sum = (countOf: (position: SharePosition) => number | null): number =>
    started.reduce((total, position) => total + (countOf(position) ?? 0), 0);
  return {
    waiting: ahead.waiting + sum(({ counts }) => counts!.waiting),
    running: sum(({ counts }) => counts!.running),
    retrying: sum(({ counts }) => counts!.delayed),
    scheduled: ahead.scheduled + sum(({ scheduled }) => scheduled),
    dead: sum(({ openDead }) => openDead) + sum(({ counts }) => counts!.archiving),
    isPaused: find(configs, LIMIT_CONFIGS.paused)?.value?.trim().toLowerCase() === 'true',
  };
}

/** Outlasts an election. */
async function onlinePositions(client: KafkaClient, topic: string, group: string): Promise<SharePosition[]> {
  const deadlineMs = client.clock.monotonicMs() + client.timeoutMs;
  for (;;) {
    const wanted = await partitionsOf(client, topic).catch(needs(`Describe on topic ${topic}`, [], 'queue'));
    const positions = await sharePositions(client, group, wanted).catch(
      needs(`Describe on group ${group}`, [], 'queue'),
    );
    const offline = positions.find(({ isOffline }) => isOffline);
    if (offline === undefined) return positions;
    if (client.clock.monotonicMs() >= deadlineMs)
      throw new Error(`The jobs cannot be counted, because partition ${nameOf(offline)} is offline`);
    await client.pause();
  }
}

async function partitionsOf(client: KafkaClient, topic: string): Promise<TopicPartition[]> {
  const { errorCode, partitions } = (await client.metadata([topic])).topics[0]!;
  expectNone(`Topic ${topic}`, errorCode);
  return partitions.map(({ partitionIndex: partition }) => ({ topic, partition }));
}
