import { flotillaCommand } from '../std/command-text.ts';
import { LEVEL, needsLevel } from '../std/feature-level.ts';
import { describeConfigs } from './configs.ts';
import { readFeatureLevel } from './feature-level.ts';
import type { KafkaClient } from './kafka-client.ts';
import { unlessRejected } from './request-error.ts';

/** Throws unless the topic, which must exist, is known to hold a job back for this long. */
export async function expectDelays(client: KafkaClient, topic: string, delayMs: number): Promise<void> {
  const configs = await describeConfigs(client, { kind: 'topic', name: topic }).catch(unlessRejected);
  if (configs === undefined)
    throw new Error(`Checking that topic ${topic} obeys delays needs the permission DescribeConfigs on it`);
  const config = (wanted: string) =>
    configs
      .find(({ name }) => name === wanted)
      ?.value?.trim()
      .toLowerCase();
  const alter = (change: string): string => flotillaCommand('topics', 'alter', { operand: topic }, change);
  const enable = config('delayed.delivery.enable');
  if (enable !== 'true') {
    const { before, highest } = await readFeatureLevel(client);
    if (before < LEVEL.delayedJobs && highest >= LEVEL.delayedJobs)
      throw new Error(needsLevel('A delayed job', LEVEL.delayedJobs, before));
    if (enable === undefined)
      throw new Error(
        `This cluster would deliver delayed jobs at once. They need Flotilla brokers with feature level ${LEVEL.delayedJobs}`,
      );
    if (config('cleanup.policy')?.includes('compact'))
      throw new Error(`Topic ${topic} is compacted, and cannot delay jobs. Use a topic with cleanup.policy=delete`);
    throw new Error(
      `Topic ${topic} would deliver delayed jobs at once. To enable delays for good: ${alter('delayed.delivery.enable=true')}`,
    );
  }
  const maxMs = Number(config('delayed.delivery.max.ms'));
  if (delayMs > maxMs)
    throw new Error(
      `Topic ${topic} allows delays of at most ${maxMs} ms. To allow this one: ${alter(`delayed.delivery.max.ms=${Math.ceil(delayMs)}`)}`,
    );
}
