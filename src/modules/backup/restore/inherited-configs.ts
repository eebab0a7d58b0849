import type { TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { MetadataState } from '../../../broker/cluster/metadata/metadata-state.ts';
import type { BrokerConfig } from '../../../broker/config/broker-config.ts';
import { CONFIG_SOURCE, TOPIC_CONFIGS, topicConfigCandidates } from '../../../broker/config/topic-config.ts';

type Defaults = Pick<MetadataState, 'brokerConfigs'>;

const limitOf = (value: string): number => (Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value));
const isLonger = (old: string, own: string): boolean => limitOf(old) > limitOf(own);
/** Whether the old value keeps records that this cluster's would delete. */
const KEEPS_MORE = [
  ['cleanup.policy', (old: string, own: string): boolean => old !== own],
  ['retention.bytes', isLonger],
  ['retention.ms', isLonger],
] as const;

/** The old cluster's dynamic defaults that a topic needs to keep its records. Static ones are not backed up. */
export function inheritedConfigs(
  { configs: topicConfigs }: Pick<TopicImage, 'configs'>,
  clusters: { readonly captured: Defaults; readonly own: Defaults },
  brokerConfig: Pick<BrokerConfig, 'fileValues'>,
): { name: string; value: string }[] {
  return KEEPS_MORE.flatMap(([name, keepsMore]) => {
    const [old, own] = [clusters.captured, clusters.own].map(
      ({ brokerConfigs }) =>
        topicConfigCandidates(name, { topicConfigs, dynamicBrokerConfigs: brokerConfigs, brokerConfig })[0]!,
    );
    const isNeeded = old!.source === CONFIG_SOURCE.dynamicClusterDefault && keepsMore(old!.value, own!.value);
    return isNeeded ? { name, value: old!.value } : [];
  });
}

/** A restored topic is a new one, and would expire the future timestamps that an older original kept. */
export function keptFutureTimestamps({
  configs,
  expiresFutureTimestamps,
}: Pick<TopicImage, 'configs' | 'expiresFutureTimestamps'>): { name: string; value: string }[] {
  const name = 'retention.future.timestamps';
  const isAuto = TOPIC_CONFIGS[name].parse(configs.get(name) ?? 'auto') === 'auto';
  return isAuto && !expiresFutureTimestamps ? [{ name, value: 'keep' }] : [];
}
