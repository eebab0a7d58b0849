/** Checks that the times of KIP-848 groups fit their bounds and each other, in the properties file and in changes. */
import type { BrokerConfig } from './broker-config.ts';
import {
  GROUP_TIME_NAMES,
  GROUP_TIMES,
  type GroupTimeName,
  type GroupTimeProperties,
  groupTime,
  heartbeatWithin,
  isGroupTime,
} from './group-config.ts';
import { GROUP_PROPERTIES } from './group-properties.ts';

const SESSION = 'consumer.session.timeout.ms';
const HEARTBEAT = 'consumer.heartbeat.interval.ms';

/** `fileValues` are those of a broker that has started, so they are valid. */
export function groupTimeProperties(fileValues: BrokerConfig['fileValues']): GroupTimeProperties {
  const entries = Object.values(GROUP_TIMES)
    .flatMap(({ property, min, max }) => [property, min, max])
    .map((name) => [name, GROUP_PROPERTIES[name].parse(fileValues.get(name) ?? GROUP_PROPERTIES[name].defaultText!)]);
  return Object.fromEntries(entries) as GroupTimeProperties;
}

/**
 * Why a group cannot have `configs`; undefined if it can. Only the `changed` names are judged, so that bounds that have
 * moved do not block other changes.
 */
export function groupConfigFlaw(
  configs: ReadonlyMap<string, string>,
  changed: readonly string[],
  config: GroupTimeProperties,
): string | undefined {
  for (const name of changed.filter(isGroupTime)) {
    const value = configs.get(name);
    const why = value === undefined ? undefined : outOfBounds(name, Number(value), config);
    if (why !== undefined) return `Invalid value ${value} for configuration ${name}: It is ${why}`;
  }
  const pair = [SESSION, HEARTBEAT] as const;
  if (!pair.some((name) => changed.includes(name)) || !pair.some((name) => configs.has(name))) return undefined;
  const sessionMs = groupTime(SESSION, configs, config);
  const heartbeatMs = groupTime(HEARTBEAT, configs, config);
  if (heartbeatMs < sessionMs) return undefined;
  return `Config ${SESSION} (${sessionMs}) must be greater than ${HEARTBEAT} (${heartbeatMs})`;
}

export function outOfBounds(name: GroupTimeName, value: number, config: GroupTimeProperties): string | undefined {
  const { min, max } = GROUP_TIMES[name];
  if (value < config[min]) return `below ${min}=${config[min]}`;
  return value > config[max] ? `above ${max}=${config[max]}` : undefined;
}

/** Kafka would not start with these. They are only warnings, because earlier releases ignored the properties. */
export function groupTimeWarnings(config: GroupTimeProperties): string[] {
  const warnings = GROUP_TIME_NAMES.flatMap((name) => {
    const { property, min, max } = GROUP_TIMES[name];
    if (config[min] > config[max]) {
      return `Property ${min}=${config[min]} is above ${max}=${config[max]}, so no group can set ${name}`;
    }
    const why = outOfBounds(name, config[property], config);
    if (why === undefined) return [];
    return `Property ${property}=${config[property]} is ${why}. It applies, but no group can set this value itself`;
  });
  const session = GROUP_TIMES[SESSION].property;
  const heartbeat = GROUP_TIMES[HEARTBEAT].property;
  const intervalMs = heartbeatWithin(config[session], config[heartbeat]);
  if (config[heartbeat] >= config[session]) {
    warnings.push(
      `Property ${heartbeat}=${config[heartbeat]} is not below ${session}=${config[session]}, so members send a heartbeat every ${intervalMs} ms`,
    );
  }
  return warnings;
}
