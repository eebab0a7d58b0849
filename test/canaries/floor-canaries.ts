/** Bugs in the raise of a cluster that is below the floor. */
import type { Canary } from './canaries.ts';

const RAISED = { harness: 'story', story: 'raisedToFloor' } as const;

export const FLOOR_CANARIES: readonly Canary[] = [
  {
    name: 'older-brokers-pass-for-offline',
    bug: 'A new broker goes on beside ones that it rejects, and doctor suggests giving up their data',
    ...RAISED,
    file: 'src/broker/cluster/migrations/floor-obstacle.ts',
    find: 'peer.featureLevel >= floorLevel',
    replace: 'true',
  },
  {
    name: 'leader-ready-below-floor',
    bug: 'A partition gets commands that the feature level does not allow yet',
    ...RAISED,
    file: 'src/server/create-replicas.ts',
    find: 'holdsGroups: true',
    replace: 'holdsGroups: false',
  },
  {
    name: 'floor-never-asked-for',
    bug: 'A cluster below the floor waits for a change that no client can request',
    harness: 'story',
    story: 'emptyBelowFloor',
    file: 'src/broker/cluster/migrations/floor.ts',
    find: 'await controller.changes.execute(change, TIMEOUT_MS);',
    replace: '',
  },
  {
    name: 'recovered-before-floor',
    bug: 'A recovery below the floor leaves the retention running on outdated configs',
    harness: 'story',
    story: 'recoveredBelowFloor',
    file: 'src/broker/recovery/recovery.ts',
    find: 'if (isBelowFloor) commands.unshift',
    replace: 'if (false) commands.unshift',
  },
];
