import { flotillaCommand } from '../std/command-text.ts';
import { LEVEL } from '../std/feature-level.ts';
import { describeConfigs } from './configs.ts';
import { OWN_BROKERS, readFeatureLevel } from './feature-level.ts';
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

/** What delayed.delivery.enable amounts to. `auto` takes effect from feature level 18. */
export function delayModeIn(configs: ReadonlyMap<string, string | null>): string {
  const mode = configs.get(DELAYS)?.trim().toLowerCase() ?? 'false';
  return mode === 'auto' && isCompacted(configs) ? 'false' : mode;
}

/** Undefined if the topic obeys delays. `configs` is undefined without the permission to describe them. */
export async function whyNoDelays(
  topic: string,
  configs: ReadonlyMap<string, string | null> | undefined,
  readLevel: () => Promise<number>,
): Promise<string | undefined> {
  if (configs === undefined) return `A delayed job needs the permission DescribeConfigs on topic ${topic}`;
  const mode = delayModeIn(configs);
  if (mode === 'true') return undefined;
  if (!configs.has(DELAYS)) return `This cluster would ignore the delay, which needs ${OWN_BROKERS}`;
  if (isCompacted(configs))
    return `Topic ${topic} is compacted, and would ignore the delay. Use a topic with cleanup.policy=delete`;
  if (mode === 'auto' && (await readLevel()) >= LEVEL.keptJobs) return undefined;
  return `Topic ${topic} would ignore the delay. Run ${alterCommand(topic, `${DELAYS}=true`)}`;
}

function isCompacted(configs: ReadonlyMap<string, string | null>): boolean {
  return configs.get('cleanup.policy')?.includes('compact') === true;
}

export function alterCommand(topic: string, change: string): string {
  return flotillaCommand('topics', 'alter', { operand: topic }, change);
}
