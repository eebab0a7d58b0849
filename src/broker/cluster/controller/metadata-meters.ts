import { countBy } from '../../../std/count-by.ts';
import type { Clock } from '../../../std/environment.ts';
import { type Holder, heaviestOf, namePattern } from '../../limits/holders.ts';
import type { Limit } from '../../limits/limit.ts';
import { LimitMeter, type Usage } from '../../limits/limit-meter.ts';
import type { TopicImage } from '../metadata/metadata-image.ts';
import {
  ACLS,
  CONFIGURED_GROUPS,
  CREDENTIALS,
  LIMIT_BY_PROPERTY,
  QUOTAS,
  SCHEMA_BYTES,
} from '../metadata/metadata-limits.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import { type MetadataAmounts, type MetadataLimit, metadataUsage, topicBytes } from '../metadata/metadata-usage.ts';
import { isSecurityLoaded } from '../metadata/security-state.ts';

/** Only the controller's limits apply, so `controlled` returns undefined on other brokers. */
export function metadataMeters(
  controlled: () => MetadataState | undefined,
  limits: MetadataAmounts,
  clock: Clock,
): LimitMeter[] {
  const meter = (limit: Limit, usage: (state: MetadataState) => Usage): LimitMeter =>
    new LimitMeter(limit, clock, () => {
      const state = controlled();
      // Measuring a map that is still being decoded would block the broker.
      return state !== undefined && isSecurityLoaded(state.security) ? usage(state) : undefined;
    });
  const configured = (property: MetadataLimit, amountOf: (topic: TopicImage) => number): LimitMeter =>
    meter(LIMIT_BY_PROPERTY[property], (state) => ({
      used: metadataUsage(state)[property],
      max: limits[property],
      heaviest: () => heaviestTopics(state, amountOf),
    }));
  const fixed = (limit: Limit & { setBy: number }, usage: (state: MetadataState) => Omit<Usage, 'max'>): LimitMeter =>
    meter(limit, (state) => ({ ...usage(state), max: limit.setBy }));
  return [
    configured('max.topics', () => 1),
    configured('max.partitions', ({ partitions }) => partitions.length),
    configured('max.metadata.bytes', topicBytes),
    fixed(ACLS, ({ security }) => entries(security.acls, ([, { principal }]) => principal)),
    fixed(QUOTAS, ({ security }) => entries(security.quotas, ([, { entity }]) => entity.flat().join(' '))),
    fixed(CREDENTIALS, ({ security }) => entries(security.credentials, ([, { user }]) => `User:${user}`)),
    fixed(CONFIGURED_GROUPS, ({ groupConfigs }) => entries(groupConfigs, ([groupId]) => `group ${groupId}`)),
    fixed(SCHEMA_BYTES, ({ schemas }) => ({ used: schemas.sizeBytes })),
  ];
}

function heaviestTopics({ topics }: MetadataState, amountOf: (topic: TopicImage) => number): Holder | undefined {
  const ofClients = [...topics.values()].filter(({ isInternal }) => !isInternal);
  return heaviestOf(ofClients, ({ name }) => `topic ${namePattern(name)}`, amountOf);
}

function entries<Entry>(map: Iterable<Entry> & { size: number }, nameOf: (entry: Entry) => string): Omit<Usage, 'max'> {
  // Many entries share a name, and finding its pattern is the slow part.
  const heaviest = (): Holder | undefined =>
    heaviestOf(
      countBy(map, nameOf),
      ([name]) => namePattern(name),
      ([, count]) => count,
    );
  return { used: map.size, heaviest };
}
