import { CONFIG_TYPE, int, long, oneOf, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const ASSIGNOR_NAMES = ['uniform', 'range'] as const;
export type AssignorName = (typeof ASSIGNOR_NAMES)[number];

export const GROUP_PROPERTIES = {
  'group.initial.rebalance.delay.ms': int({
    default: 3000,
    min: 0,
    documentation: 'How long the first rebalance of an empty group waits for more members.',
  }),
  'group.min.session.timeout.ms': int({
    default: 6000,
    min: 1,
    documentation: 'Minimum session timeout that a group member may request.',
  }),
  'group.max.session.timeout.ms': int({
    default: 1_800_000,
    min: 1,
    documentation: 'Maximum session timeout that a group member may request.',
  }),
  'group.max.size': int({ default: 10_000, min: 1, documentation: 'Maximum members per group.' }),
  'max.group.state.bytes': long({
    default: 128 * 2 ** 20,
    min: 1,
    documentation:
      "Memory for groups, their members and their committed offsets on this broker's replicas. An offset takes 200 bytes. Above this, new groups of the heaviest users are rejected.",
  }),
  'metrics.max.empty.group.offsets': int({
    default: 20_000,
    min: 0,
    documentation: 'Maximum committed offsets of groups without members for which this broker reports metrics.',
  }),
  'group.consumer.session.timeout.ms': int({
    default: 45_000,
    min: 1,
    documentation: 'A member of a KIP-848 group is removed after this long without a heartbeat.',
  }),
  'group.consumer.min.session.timeout.ms': int({
    default: 45_000,
    min: 1,
    documentation: 'Minimum of consumer.session.timeout.ms for a group.',
  }),
  'group.consumer.max.session.timeout.ms': int({
    default: 60_000,
    min: 1,
    documentation: 'Maximum of consumer.session.timeout.ms for a group.',
  }),
  'group.consumer.heartbeat.interval.ms': int({
    default: 5000,
    min: 1,
    documentation: 'Interval between the heartbeats of a member of a KIP-848 group.',
  }),
  'group.consumer.min.heartbeat.interval.ms': int({
    default: 5000,
    min: 1,
    documentation: 'Minimum of consumer.heartbeat.interval.ms for a group.',
  }),
  'group.consumer.max.heartbeat.interval.ms': int({
    default: 15_000,
    min: 1,
    documentation: 'Maximum of consumer.heartbeat.interval.ms for a group.',
  }),
  'group.consumer.assignment.interval.ms': int({
    default: 1000,
    min: 0,
    documentation: 'Minimum time between two assignments of a KIP-848 group.',
  }),
  'group.consumer.min.assignment.interval.ms': int({
    default: 0,
    min: 0,
    documentation: 'Minimum of consumer.assignment.interval.ms for a group.',
  }),
  'group.consumer.max.assignment.interval.ms': int({
    default: 15_000,
    min: 0,
    documentation: 'Maximum of consumer.assignment.interval.ms for a group.',
  }),
  'group.consumer.max.size': int({ default: 10_000, min: 1, documentation: 'Maximum members per KIP-848 group.' }),
  'group.consumer.assignors': text({
    type: CONFIG_TYPE.list,
    default: ASSIGNOR_NAMES.join(),
    allowed: 'uniform, range or both, separated by a comma',
    documentation: 'Assignors that members may choose with group.remote.assignor. The first is the default.',
    parse: (value: string): readonly AssignorName[] => value.split(',').map(parseAssignor),
  }),
  'group.consumer.migration.policy': oneOf({
    words: ['bidirectional', 'upgrade', 'downgrade', 'disabled'],
    default: 'bidirectional',
    anyCase: true,
    documentation: 'Whether a group with members may change to the consumer protocol (upgrade), and back (downgrade).',
  }),
};

/** Kafka also accepts the class names of its assignors. */
function parseAssignor(given: string): AssignorName {
  const short = given.trim().replace(/^org\.apache\.kafka\.coordinator\.group\.assignor\.(\w+)Assignor$/, '$1');
  const name = ASSIGNOR_NAMES.find((each) => each === short.toLowerCase());
  if (name === undefined) throw new RefusedConfigError(`"${given.trim()}" is not a built-in assignor`);
  return name;
}
