/** Defines the configs of groups, and resolves the times that a KIP-848 group runs with. */

import type { BrokerConfig } from './broker-config.ts';
import { type ConfigDefinition, int } from './config-definition.ts';
import { GROUP_PROPERTIES } from './group-properties.ts';
import { INERT_GROUP_CONFIGS } from './inert-group-configs.ts';
import { MIRROR_GROUP_CONFIGS } from './mirror-configs.ts';
import { SHARE_CONFIGS } from './share-configs.ts';

type Configs = ReadonlyMap<string, string>;

/** The broker properties that give a group's time its default and its bounds. */
export const GROUP_TIMES = {
  'consumer.session.timeout.ms': timeProperties('session.timeout.ms'),
  'consumer.heartbeat.interval.ms': timeProperties('heartbeat.interval.ms'),
  'consumer.assignment.interval.ms': timeProperties('assignment.interval.ms'),
};
export type GroupTimeName = keyof typeof GROUP_TIMES;
export const GROUP_TIME_NAMES = Object.keys(GROUP_TIMES) as readonly GroupTimeName[];
export type GroupTimeProperties = Pick<BrokerConfig, (typeof GROUP_TIMES)[GroupTimeName]['property' | 'min' | 'max']>;

/** The only one of those properties that can be changed cluster-wide at run time, as in Kafka. */
export const ASSIGNMENT_INTERVAL = 'group.consumer.assignment.interval.ms';

export const GROUP_CONFIGS: Readonly<Record<string, ConfigDefinition<unknown>>> = {
  'consumer.assignment.interval.ms': time('consumer.assignment.interval.ms', 0),
  'consumer.heartbeat.interval.ms': time('consumer.heartbeat.interval.ms', 1),
  'consumer.session.timeout.ms': time('consumer.session.timeout.ms', 1),
  ...MIRROR_GROUP_CONFIGS,
  ...SHARE_CONFIGS,
  ...INERT_GROUP_CONFIGS,
};

export interface ConsumerGroupTimes {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly assignmentIntervalMs: number;
}

/** The part of the metadata image that a group's times depend on. */
export interface GroupConfigLayers {
  readonly groupConfigs: ReadonlyMap<string, Configs>;
  readonly brokerConfigs: ReadonlyMap<string, Configs>;
}

/** The times of a KIP-848 group: its own configs, or else the broker's. Called for every heartbeat. */
export function consumerGroupTimes(
  groupId: string,
  image: GroupConfigLayers,
  config: GroupTimeProperties,
): ConsumerGroupTimes {
  const own = image.groupConfigs.get(groupId);
  const sessionTimeoutMs = groupTime('consumer.session.timeout.ms', own, config);
  const assignment =
    own?.get('consumer.assignment.interval.ms') ?? image.brokerConfigs.get('')?.get(ASSIGNMENT_INTERVAL);
  return {
    sessionTimeoutMs,
    heartbeatIntervalMs: heartbeatWithin(sessionTimeoutMs, groupTime('consumer.heartbeat.interval.ms', own, config)),
    assignmentIntervalMs: boundedTime('consumer.assignment.interval.ms', assignment, config),
  };
}

export function groupTime(name: GroupTimeName, own: Configs | undefined, config: GroupTimeProperties): number {
  return boundedTime(name, own?.get(name), config);
}

/** A stored value is clamped, because the bounds may have moved since it was validated. */
export function boundedTime(name: GroupTimeName, stored: string | undefined, config: GroupTimeProperties): number {
  const { property, min, max } = GROUP_TIMES[name];
  return stored === undefined ? config[property] : Math.max(config[min], Math.min(Number(stored), config[max]));
}

/** Members would be removed between two heartbeats if the interval were not below the session timeout. */
export function heartbeatWithin(sessionTimeoutMs: number, intervalMs: number): number {
  return intervalMs < sessionTimeoutMs ? intervalMs : Math.ceil(sessionTimeoutMs / 3);
}

export function isGroupTime(name: string): name is GroupTimeName {
  return Object.hasOwn(GROUP_TIMES, name);
}

function timeProperties<const Name extends string>(name: Name) {
  return {
    property: `group.consumer.${name}`,
    min: `group.consumer.min.${name}`,
    max: `group.consumer.max.${name}`,
  } as const;
}

function time(name: GroupTimeName, lowest: number): ConfigDefinition<unknown> {
  const { property, min, max } = GROUP_TIMES[name];
  const { defaultText, documentation } = GROUP_PROPERTIES[property];
  return { ...int({ min: lowest, documentation }), defaultText, allowed: `an integer from ${min} to ${max}` };
}
