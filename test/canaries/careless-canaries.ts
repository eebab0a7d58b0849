import type { Canary } from './canaries.ts';

const CARELESS = { harness: 'story', story: 'carelessClients' } as const;

export const CARELESS_CANARIES: readonly Canary[] = [
  {
    name: 'full-partition-rejects-all',
    bug: "One client's short-lived producers close a partition to the new producers of all clients",
    file: 'src/broker/partition/producers/producer-limits.ts',
    find: ' && this.#clients?.isHeavy(client) === true',
    replace: '',
    ...CARELESS,
  },
  {
    name: 'gateway-hides-client',
    bug: 'A leader does not learn whose batch a gateway forwards, so all kafkajs producers count as one client',
    file: 'src/broker/gateway/forwarded-batches.ts',
    find: 'waitingSinceMs, client, content }',
    replace: 'waitingSinceMs, content }',
    ...CARELESS,
  },
  {
    name: 'forgotten-connections-stay',
    bug: 'Forgotten producers keep their connections at the limit, and lock other clients out',
    file: 'src/broker/network/connection-slots.ts',
    find: 'if (evicted === undefined) return scope;',
    replace: 'return scope;',
    ...CARELESS,
  },
  {
    name: 'abandoned-groups-reject-all',
    bug: "One program's abandoned groups leave no room for the new groups of others",
    file: 'src/modules/groups/group-budget.ts',
    find: 'isHeavy ? bytes : bytes - heaviest.amount',
    replace: 'bytes',
    ...CARELESS,
  },
];
