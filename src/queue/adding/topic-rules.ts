/** Which jobs a topic takes, according to one broker. */

import { configsAt } from '../../client/configs.ts';
import { alterCommand, DELAY_MAX, DELAYS, whyNoDelays } from '../../client/expect-delays.ts';
import { featureLevelsIn, SOFTWARE, whyIgnored } from '../../client/feature-level.ts';
import type { Endpoint, KafkaClient } from '../../client/kafka-client.ts';
import { fitsAlone } from '../../client/producer.ts';
import { apiVersionsApi } from '../../kafka-protocol/messages/api-versions.ts';
import { DENIED, hasCode } from '../permissions.ts';
import { hasId, type JobRecord } from './job-record.ts';

const BYTES_MAX = 'max.message.bytes';
const POLICY = 'cleanup.policy';
const TIMEOUT_MS = 5000;

export interface TopicRules {
  /** Why a delay cannot be relied on. Undefined if it can. */
  readonly delayProblem: string | undefined;
  readonly delayMaxMs: number;
  /** The feature level. The broker is asked only when a job needs one. */
  readonly level: number | undefined;
  readonly bytesMax: number;
}

export async function readRules(
  client: KafkaClient,
  broker: Endpoint,
  topic: string,
  asksLevel = false,
): Promise<TopicRules> {
  const names = [DELAYS, DELAY_MAX, BYTES_MAX, POLICY];
  const configs = await configsAt(client, broker, { topic, names, timeoutMs: TIMEOUT_MS }).catch((error): undefined => {
    if (!hasCode(error, ...DENIED)) throw error;
  });
  return {
    delayProblem: await whyNoDelays(topic, configs, async () => (await levelsAt(client, broker)).before),
    level: asksLevel ? (await levelsAt(client, broker)).before : undefined,
    delayMaxMs: Number(configs?.get(DELAY_MAX) ?? 0),
    bytesMax: Number(configs?.get(BYTES_MAX) ?? Number.POSITIVE_INFINITY),
  };
}

/** Another broker has said that the topic has delays. If this one disagrees, it lags or the topic was replaced. */
export async function confirmDelays(client: KafkaClient, leader: Endpoint, topic: string): Promise<void> {
  const { delayProblem } = await readRules(client, leader, topic);
  if (delayProblem !== undefined) throw new Error(delayProblem);
}

/** A leader that does not know job ids would skip them in the request, and store the jobs. */
export async function confirmIds(client: KafkaClient, leader: Endpoint): Promise<void> {
  const problem = whyIgnored('id', (await levelsAt(client, leader)).before);
  if (problem !== undefined) throw new Error(problem);
}

export function needsOwnBrokers(record: JobRecord): boolean {
  return hasId(record) || record.hasPriority;
}

function levelProblem({ claim, hasPriority }: JobRecord, level: number | undefined): string | undefined {
  if (level === undefined) return 'The cluster has not been asked for its feature level';
  const problem = claim && whyIgnored(claim.replaces ? 'replace' : 'id', level);
  return problem ?? (hasPriority ? whyIgnored('priority', level) : undefined);
}

async function levelsAt(client: KafkaClient, broker: Endpoint): Promise<ReturnType<typeof featureLevelsIn>> {
  return featureLevelsIn(await client.askOnce(broker, { api: apiVersionsApi, body: SOFTWARE }, TIMEOUT_MS));
}

export function problemOf(
  records: readonly JobRecord[],
  rules: TopicRules,
  topic: string,
  nowMs: number,
): string | undefined {
  const beyond = (index: number, config: string, limit: number, unit: string): string =>
    `${records.length > 1 ? `The job at index ${index}` : 'It'} exceeds the topic's ${config}=${limit}. To raise that, run ${alterCommand(topic, `${config}=${unit}`)}`;
  for (const [index, record] of records.entries()) {
    if (!fitsAlone(record, rules.bytesMax)) return beyond(index, BYTES_MAX, rules.bytesMax, 'BYTES');
    const problem = needsOwnBrokers(record) ? levelProblem(record, rules.level) : undefined;
    if (problem !== undefined) return problem;
    if (record.runAtMs === undefined) continue;
    if (rules.delayProblem !== undefined) return rules.delayProblem;
    if (record.runAtMs - nowMs > rules.delayMaxMs)
      return `${beyond(index, DELAY_MAX, rules.delayMaxMs, 'MS')}, or open the queue with maxDelayMs`;
  }
  return undefined;
}
