import type { MirrorStatus } from '../../admin-api/mirror.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { describeConfigsApi } from '../../kafka-protocol/messages/describe-configs.ts';
import {
  awaitsPromotion,
  MIRROR_CONFIG,
  MIRROR_GROUP_CONFIG,
  mirrorIn,
  mirrorStateIn,
} from '../../std/mirror-configs.ts';
import type { Poll } from './poll.ts';

/** The topics and groups that await their promotion. */
export interface Held {
  readonly topics: ReadonlySet<string>;
  readonly groups: ReadonlySet<string>;
}

const TOPIC_RESOURCE = 2;
const GROUP_RESOURCE = 32;

export function heldIn({ topics, groups }: MirrorStatus): Held {
  return {
    topics: new Set(topics.filter(({ state }) => state === 'following').map(({ topic }) => topic)),
    groups: new Set(
      groups.filter(({ state }) => state !== 'rejected' && awaitsPromotion(state)).map(({ group }) => group),
    ),
  };
}

/** Takes the place of a missing status. Configs need neither a controller nor a permission on the cluster. */
export async function heldByConfigs(client: KafkaClient, { mirror, topics, groups }: Poll): Promise<Held> {
  const held = { topics: new Set<string>(), groups: new Set<string>() };
  if (mirror !== 'forbidden' && mirror !== 'no-controller') return held;
  const named = (resourceType: number, configurationKeys: string[]) => (resourceName: string) => ({
    resourceType,
    resourceName,
    configurationKeys,
  });
  const idle = groups.filter(({ isRunning }) => !isRunning).map(({ name }) => name);
  const resources = [
    ...[...topics.keys()].map(named(TOPIC_RESOURCE, [MIRROR_CONFIG.topicId, MIRROR_CONFIG.promotedOffsets])),
    ...idle.map(named(GROUP_RESOURCE, [MIRROR_GROUP_CONFIG])),
  ];
  const { results } = await client.ask({ api: describeConfigsApi, body: { resources } }).catch(() => ({ results: [] }));
  for (const { resourceName, configs } of results) {
    const values = new Map(configs.map(({ name, value }) => [name, value]));
    const topic = mirrorIn(values);
    if (topic !== undefined && topic.promotedOffsets === undefined) held.topics.add(resourceName);
    if (awaitsPromotion(mirrorStateIn(values))) held.groups.add(resourceName);
  }
  return held;
}
