/**
 * Kafka's group configs that are only validated and stored. Their bounds in Kafka are broker properties that do not
 * exist here, so every value that some Kafka cluster would accept is accepted.
 */
import { boolean, type ConfigDefinition, int, long } from './config-definition.ts';
import { anyText, sinceKafka44 } from './inert-topic-configs.ts';

const NO_STREAMS_GROUPS = 'Streams groups are not supported; Kafka Streams works with group.protocol=classic';
const OFFLOAD = sinceKafka44(boolean({ default: true, documentation: '' }));

export const INERT_GROUP_CONFIGS = {
  ...inert('Assignors have no threads of their own', {
    'consumer.assignor.offload.enable': OFFLOAD,
    'share.assignor.offload.enable': OFFLOAD,
  }),
  ...inert('A share group is assigned at once', { 'share.assignment.interval.ms': atLeast(0, 1000) }),
  ...inert(NO_STREAMS_GROUPS, {
    'streams.acceptable.recovery.lag': sinceKafka44(long({ default: 10_000, min: 0, documentation: '' })),
    'streams.assignment.interval.ms': atLeast(0, 1000),
    'streams.assignor.name': sinceKafka44(anyText('')),
    'streams.assignor.offload.enable': OFFLOAD,
    'streams.heartbeat.interval.ms': atLeast(1, 5000),
    'streams.initial.rebalance.delay.ms': atLeast(0, 3000),
    'streams.num.standby.replicas': atLeast(0, 0),
    'streams.num.warmup.replicas': sinceKafka44(atLeast(0, 2)),
    'streams.rack.aware.assignment.tags': sinceKafka44(anyText('')),
    'streams.session.timeout.ms': atLeast(1, 45_000),
    'streams.task.offset.interval.ms': sinceKafka44(atLeast(1, 60_000)),
  }),
};

type Definitions = Readonly<Record<string, ConfigDefinition<unknown>>>;

function inert(why: string, definitions: Definitions): Definitions {
  const marks = { documentation: `Stored, but has no effect. ${why}.`, whyNoEffect: () => why };
  return Object.fromEntries(Object.entries(definitions).map(([name, each]) => [name, { ...each, ...marks }]));
}

function atLeast(min: number, byDefault: number): ConfigDefinition<number> {
  return int({ default: byDefault, min, documentation: '' });
}
