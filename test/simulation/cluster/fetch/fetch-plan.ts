/** The consumers with fetch sessions and racks that a seed draws, and the brokers' properties for them. */
import { RACK_AWARE_SELECTOR } from '../../../../src/broker/config/fetch-properties.ts';
import type { Draw } from '../draw.ts';
import type { ConsumerKind } from './session-consumer.ts';

export interface FetchPlan {
  readonly properties: Readonly<Record<string, string>>;
  readonly consumers: readonly ConsumerKind[];
}

const SHARE = 0.3;

/** Each broker has its own rack, so that racks cause no reassignments. */
export function rackOf(brokerId: number): string {
  return `rack-${brokerId}`;
}

export function drawFetch(draw: Draw, brokers: number): FetchPlan | undefined {
  if (!draw('fetch').chance(SHARE)) return undefined;
  const random = draw('fetch.consumers');
  const rack = (): string => rackOf(random.between(1, brokers));
  const kind = (rack: string, usesSessions: boolean): ConsumerKind => ({
    rack,
    usesSessions,
    version: random.pick([11, 12, 13, 16, 18]),
    isSticky: random.chance(0.5),
    isolationLevel: random.pick([0, 1]),
  });
  return {
    properties: {
      'replica.selector.class': RACK_AWARE_SELECTOR,
      // Often too little for all consumers, or for all partitions of one.
      'max.incremental.fetch.session.cache.slots': `${draw('max.incremental.fetch.session.cache.slots').pick([1, 1, 1_000])}`,
      'fetch.session.cache.bytes': `${draw('fetch.session.cache.bytes').pick([8_192, 1_000_000, 1_000_000])}`,
    },
    consumers: [kind('', true), kind(rack(), true), kind(rack(), random.chance(0.3))],
  };
}
