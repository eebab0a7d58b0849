import { flotillaCommand } from '../std/command-text.ts';
import { LEVEL } from '../std/feature-level.ts';
import { describeConfigs } from './configs.ts';
import { readFeatureLevel } from './feature-level.ts';
import type { KafkaClient } from './kafka-client.ts';
import { unlessRejected } from './request-error.ts';

export const DELAYS = 'delayed.delivery.enable';
export const DELAY_MAX = 'delayed.delivery.max.ms';

/** Throws unless the topic, which must exist, is known to hold a job back for this long. */
export async function expectDelays(client: KafkaClient, topic: string, delayMs: number): Promise<void> {
  const described = await describeConfigs(client, { kind: 'topic', name: topic }).catch(unlessRejected);
  const configs = described && new Map(described.map(({ name, value }) => [name, value]));
  const problem = await whyNoDelays(topic, configs, async () => (await readFeatureLevel(client)).before);
  if (problem !== undefined) throw new Error(problem);
  const maxMs = Number(configs!.get(DELAY_MAX));
  if (delayMs <= maxMs) return;
  const command = alterCommand(topic, `${DELAY_MAX}=${Math.ceil(delayMs)}`);
  throw new Error(`Topic ${topic} allows delays of at most ${maxMs} ms. Run ${command}`);
}

/** Undefined if the topic obeys delays. `configs` is undefined without the permission to describe them. */
export async function whyNoDelays(
  topic: string,
  configs: ReadonlyMap<string, string | null> | undefined,
  readLevel: () => Promise<number>,
): Promise<string | undefined> {
  if (configs === undefined) return `A delayed job needs the permission DescribeConfigs on topic ${topic}`;
  if (configs.get(DELAYS)?.trim().toLowerCase() === 'true') return undefined;
  const tooOld = `This cluster would ignore the delay, which needs Flotilla at feature level ${LEVEL.delayedJobs}`;
  if (!configs.has(DELAYS)) return tooOld;
  if (configs.get('cleanup.policy')?.includes('compact'))
    return `Topic ${topic} is compacted, and would ignore the delay. Use a topic with cleanup.policy=delete`;
  const enable = alterCommand(topic, `${DELAYS}=true`);
  if ((await readLevel()) < LEVEL.delayedJobs) return `${tooOld}. Run flotilla cluster raise, and then ${enable}`;
  return `Topic ${topic} would ignore the delay. Run ${enable}`;
}

export function alterCommand(topic: string, change: string): string {
  return flotillaCommand('topics', 'alter', { operand: topic }, change);
}
