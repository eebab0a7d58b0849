import type { TopicImage } from '../broker/cluster/metadata-image.ts';
import type { MetadataState } from '../broker/cluster/metadata-state.ts';
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import { type TopicConfigName, topicConfigCandidates } from '../broker/config/topic-config.ts';

type Defaults = Pick<MetadataState, 'brokerConfigs'>;

const DECIDE_WHAT_STAYS: readonly TopicConfigName[] = ['cleanup.policy', 'retention.bytes', 'retention.ms'];

/** What a topic inherited from its cluster and would not inherit from this one, where that could delete its records. */
export function inheritedConfigs(
  topic: Pick<TopicImage, 'configs'>,
  clusters: { readonly captured: Defaults; readonly own: Defaults },
  brokerConfig: Pick<BrokerConfig, 'fileValues'>,
): { name: string; value: string }[] {
  const valueIn = ({ brokerConfigs }: Defaults, name: TopicConfigName): string =>
    topicConfigCandidates(name, { topicConfigs: topic.configs, dynamicBrokerConfigs: brokerConfigs, brokerConfig })[0]!
      .value;
  return DECIDE_WHAT_STAYS.flatMap((name) => {
    const value = valueIn(clusters.captured, name);
    return value === valueIn(clusters.own, name) ? [] : { name, value };
  });
}
