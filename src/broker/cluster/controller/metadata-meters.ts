import type { Clock } from '../../../std/environment.ts';
import type { Limit } from '../../limits/limit.ts';
import { LimitMeter, type Usage } from '../../limits/limit-meter.ts';
import { METADATA_BYTES, PARTITIONS, TOPICS } from '../metadata/metadata-limits.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import { type MetadataAmounts, type MetadataLimit, metadataUsage } from '../metadata/metadata-usage.ts';

/** Only the controller's limits apply, so `controlled` returns undefined on other brokers. */
export function metadataMeters(
  controlled: () => MetadataState | undefined,
  limits: MetadataAmounts,
  clock: Clock,
): LimitMeter[] {
  const meter = (limit: Limit, usage: (state: MetadataState) => Usage): LimitMeter =>
    new LimitMeter(limit, clock, () => {
      const state = controlled();
      return state && usage(state);
    });
  const amount = (state: MetadataState, property: MetadataLimit): Usage => ({
    used: metadataUsage(state)[property],
    max: limits[property],
  });
  return [
    meter(TOPICS, (state) => amount(state, 'max.topics')),
    meter(PARTITIONS, (state) => amount(state, 'max.partitions')),
    meter(METADATA_BYTES, (state) => amount(state, 'max.metadata.bytes')),
  ];
}
