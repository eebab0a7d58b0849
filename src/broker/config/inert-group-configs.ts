/**
 * Kafka's group configs that are only validated and stored. Their bounds in Kafka are broker properties that do not
 * exist here, so every value that some Kafka cluster would accept is accepted.
 */
import { type ConfigDefinition, int } from './config-definition.ts';

const NO_STREAMS_GROUPS = 'Streams groups are not supported; Kafka Streams works with group.protocol=classic';

export const INERT_GROUP_CONFIGS = {
  ...inert('A share group is assigned at once', { 'share.assignment.interval.ms': atLeast(0, 1000) }),
  ...inert(NO_STREAMS_GROUPS, {
    'streams.assignment.interval.ms': atLeast(0, 1000),
    'streams.heartbeat.interval.ms': atLeast(1, 5000),
    'streams.initial.rebalance.delay.ms': atLeast(0, 3000),
    'streams.num.standby.replicas': atLeast(0, 0),
    'streams.session.timeout.ms': atLeast(1, 45_000),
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
