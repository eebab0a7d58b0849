import type { Canary } from './canaries.ts';

const HISTORY = 'src/broker/cluster/membership/leader-history.ts';
const OPEN_GATE = {
  file: 'src/broker/network/start-gate.ts',
  find: "'all' = 'nobody';",
  replace: "'all' = 'all';",
};

/** What a broker tells clients when it cannot know. */
export const OUTAGE_CANARIES: readonly Canary[] = [
  {
    name: 'old-partition-count',
    bug: 'A restarted broker serves its old metadata, so keys return to their former partitions',
    harness: 'cluster',
    requires: ['addPartitions', 'kill'],
    isFocused: true,
    ...OPEN_GATE,
  },
  {
    name: 'serves-before-catching-up',
    bug: 'A broker that restarts in isolation serves clients',
    harness: 'story',
    story: 'outdatedStart',
    ...OPEN_GATE,
  },
  {
    name: 'no-leader-in-handover',
    bug: 'Metadata has no leader during a handover, and kafka-go fails its sends',
    harness: 'story',
    story: 'handovers',
    file: HISTORY,
    find: '(isHandover || isMajorityNew)',
    replace: 'isMajorityNew',
  },
  {
    name: 'balances-onto-stopping-broker',
    bug: 'A stopping broker gets its leaderships back, and its partitions then have no leader',
    harness: 'story',
    story: 'stopDuringBalancing',
    file: 'src/broker/cluster/placement/leader-balancer.ts',
    find: 'routes.isStopping(preferred.brokerId)',
    replace: 'false',
  },
  {
    name: 'partial-list-without-error',
    bug: 'ListGroups omits the groups of a coordinator that moves',
    harness: 'story',
    story: 'handovers',
    file: 'src/modules/groups/handlers/list-groups.ts',
    find: 'coordinator.listingError()',
    replace: 'ErrorCode.NONE',
  },
  {
    name: 'no-leader-in-minority',
    bug: 'A broker in the minority reports that there is no leader, and aiokafka skips sequences',
    harness: 'story',
    story: 'lastKnownLeaders',
    file: HISTORY,
    find: 'if (this.#reviewMinority()) return',
    replace: 'if (this.#reviewMinority() && false) return',
  },
  {
    name: 'last-broker-sends-clients-away',
    bug: 'The only running broker closes connections, and kafka-python ends',
    harness: 'story',
    story: 'lastKnownLeaders',
    file: 'src/broker/handlers/dead-ends.ts',
    find: 'cluster.mayBeIsolated',
    replace: 'cluster.isInMinority',
  },
  {
    name: 'stop-ends-committed-changes',
    bug: 'A stopping broker reports a timeout for a committed change',
    harness: 'story',
    story: 'stoppingController',
    file: 'src/server/broker-instance.ts',
    find: 'services.stop();',
    replace: 'services.stop(); services.close();',
  },
];
