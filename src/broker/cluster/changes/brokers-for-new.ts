import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { Outcome } from '../change-outcomes.ts';
import { refuse } from '../change-outcomes.ts';
import type { PlacementBroker } from '../placement.ts';
import type { PlanContext } from './plan.ts';

/**
 * The candidate brokers for new partitions, or an error. Offline brokers are used only if there are too few live ones.
 * Every partition then uses all live brokers, which must form its majority.
 */
export function brokersForNew(
  { liveBrokers, state }: Pick<PlanContext, 'liveBrokers' | 'state'>,
  factor: number,
): readonly PlacementBroker[] | Outcome {
  if (factor <= 0) return refuse(ErrorCode.INVALID_REPLICATION_FACTOR, 'Replication factor must be larger than 0.');
  // A replica on a drained broker is better than no topic.
  const preferUndrained = (brokers: readonly PlacementBroker[], needed: number): readonly PlacementBroker[] => {
    const undrained = brokers.filter(({ brokerId }) => !state.drained.has(brokerId));
    return undrained.length >= needed ? undrained : brokers;
  };
  if (liveBrokers.length >= factor) return preferUndrained(liveBrokers, factor);

  const live = new Set(liveBrokers.map(({ brokerId }) => brokerId));
  const offline = [...state.brokers.values()]
    .filter(({ brokerId }) => !live.has(brokerId))
    .map(({ brokerId, rack }) => ({ brokerId, rack, isOffline: true }))
    .sort((a, b) => a.brokerId - b.brokerId);
  const unable = (reason: string): Outcome =>
    refuse(ErrorCode.INVALID_REPLICATION_FACTOR, `Unable to replicate the partition ${factor} time(s): ${reason}.`);
  if (state.brokers.size < factor) return unable(`only ${state.brokers.size} broker(s) are registered`);
  const majority = Math.floor(factor / 2) + 1;
  if (live.size < majority) {
    const ids = offline.map(({ brokerId }) => brokerId).join(', ');
    return unable(`a majority needs ${majority} live brokers, and only ${live.size} are live (offline: ${ids})`);
  }
  return [...liveBrokers, ...preferUndrained(offline, factor - live.size)];
}
