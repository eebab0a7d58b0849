import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { counted } from '../../../std/counted.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { refuse } from '../controller/change-outcomes.ts';
import { hostCount, hostsOf } from '../placement/hosts.ts';
import type { PlacementBroker } from '../placement/placement.ts';
import type { PlanContext } from './plan.ts';

/**
 * The candidate brokers for new partitions, or an error. Offline brokers are used only if there are too few live hosts.
 * Every partition then uses all live hosts, which must form its majority.
 */
export function brokersForNew(
  { liveBrokers, state }: Pick<PlanContext, 'liveBrokers' | 'state'>,
  factor: number,
): readonly PlacementBroker[] | Outcome {
  if (factor <= 0) return refuse(ErrorCode.INVALID_REPLICATION_FACTOR, 'Replication factor must be larger than 0.');
  const hosts = hostsOf(state);
  const hostsAmong = (brokers: readonly PlacementBroker[]): number =>
    hosts.count(brokers.map(({ brokerId }) => brokerId));
  // A replica on a drained broker is better than no topic.
  const preferUndrained = (brokers: readonly PlacementBroker[], needed: number): readonly PlacementBroker[] => {
    const undrained = brokers.filter(({ brokerId }) => !state.drained.has(brokerId));
    if (hostsAmong(undrained) >= needed) return undrained;
    const ids = undrained.map(({ brokerId }) => brokerId);
    return brokers.filter(({ brokerId }) => ids.includes(brokerId) || !hosts.isTaken(brokerId, ids));
  };
  const liveHosts = hostsAmong(liveBrokers);
  if (liveHosts >= factor) return preferUndrained(liveBrokers, factor);

  const live = liveBrokers.map(({ brokerId }) => brokerId);
  const offline = [...state.brokers.values()]
    .filter(({ brokerId }) => !hosts.isTaken(brokerId, live))
    .map(({ brokerId, rack }) => ({ brokerId, rack, isOffline: true }))
    .sort((a, b) => a.brokerId - b.brokerId);
  const unable = (reason: string): Outcome =>
    refuse(ErrorCode.INVALID_REPLICATION_FACTOR, `Unable to replicate the partition ${factor} time(s): ${reason}.`);
  const registered = hostCount(state);
  if (registered < factor) {
    return unable(
      hosts.areShared
        ? `each replica needs a host of its own (broker.host), and the ${state.brokers.size} brokers are on ${counted(registered, 'host')}`
        : `only ${registered} broker(s) are registered`,
    );
  }
  const majority = Math.floor(factor / 2) + 1;
  if (liveHosts < majority) {
    const ids = offline.map(({ brokerId }) => brokerId).join(', ');
    const unit = hosts.areShared ? 'hosts' : 'brokers';
    return unable(`a majority needs ${majority} live ${unit}, and only ${liveHosts} are live (offline: ${ids})`);
  }
  return [...preferUndrained(liveBrokers, liveHosts), ...preferUndrained(offline, factor - liveHosts)];
}
