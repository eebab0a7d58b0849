/** Which jobs a topic takes, according to one broker. */
import { configsAt } from '../../client/configs.ts';
import { featureLevelsIn, SOFTWARE } from '../../client/feature-level.ts';
import type { Endpoint, KafkaClient } from '../../client/kafka-client.ts';
import { fitsAlone } from '../../client/producer.ts';
import { apiVersionsApi } from '../../kafka-protocol/messages/api-versions.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { DENIED, hasCode } from '../permissions.ts';
import type { JobRecord } from './job-record.ts';

export const DELAYS = 'delayed.delivery.enable';
const DELAY_MAX = 'delayed.delivery.max.ms';
const BYTES_MAX = 'max.message.bytes';
const POLICY = 'cleanup.policy';
const TIMEOUT_MS = 5000;

export interface TopicRules {
  /** Why a delay cannot be relied on. Undefined if it can. */
  readonly delayProblem: string | undefined;
  readonly delayMaxMs: number;
  readonly bytesMax: number;
}

export async function readRules(client: KafkaClient, broker: Endpoint, topic: string): Promise<TopicRules> {
  const names = [DELAYS, DELAY_MAX, BYTES_MAX, POLICY];
  const configs = await configsAt(client, broker, { topic, names, timeoutMs: TIMEOUT_MS }).catch((error): undefined => {
    if (!hasCode(error, ...DENIED)) throw error;
  });
  const whyNoDelays = async (): Promise<string> => {
    if (configs === undefined) return `A delayed job needs the permission DescribeConfigs on topic ${topic}`;
    const needsLevel = `This cluster would ignore the delay, which needs Flotilla at feature level ${LEVEL.delayedJobs}`;
    if (!configs.has(DELAYS)) return needsLevel;
    if (configs.get(POLICY)?.includes('compact'))
      return `Topic ${topic} is compacted, and would ignore the delay. Use a topic with ${POLICY}=delete`;
    const enable = alterCommand(topic, `${DELAYS}=true`);
    const versions = await client.askOnce(broker, { api: apiVersionsApi, body: SOFTWARE }, TIMEOUT_MS);
    if (featureLevelsIn(versions).before < LEVEL.delayedJobs)
      return `${needsLevel}. Run ${flotillaCommand('upgrade', '--raise')}, and then ${enable}`;
    return `Topic ${topic} would ignore the delay. Run ${enable}`;
  };
  return {
    delayProblem: configs?.get(DELAYS)?.trim().toLowerCase() === 'true' ? undefined : await whyNoDelays(),
    delayMaxMs: Number(configs?.get(DELAY_MAX) ?? 0),
    bytesMax: Number(configs?.get(BYTES_MAX) ?? Number.POSITIVE_INFINITY),
  };
}

export function problemOf(records: readonly JobRecord[], rules: TopicRules, topic: string, nowMs: number) {
  const beyond = (index: number, config: string, limit: number, unit: string): string =>
    `${records.length > 1 ? `The job at index ${index}` : 'It'} exceeds the topic's ${config}=${limit}. To raise that, run ${alterCommand(topic, `${config}=${unit}`)}`;
  for (const [index, record] of records.entries()) {
    if (!fitsAlone(record, rules.bytesMax)) return beyond(index, BYTES_MAX, rules.bytesMax, 'BYTES');
    if (record.runAtMs === undefined) continue;
    if (rules.delayProblem !== undefined) return rules.delayProblem;
    if (record.runAtMs - nowMs > rules.delayMaxMs) return beyond(index, DELAY_MAX, rules.delayMaxMs, 'MS');
  }
  return undefined;
}

function alterCommand(topic: string, change: string): string {
  return flotillaCommand('topics', 'alter', { operand: topic }, change);
}
