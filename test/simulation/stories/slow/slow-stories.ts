import { allDisksSlow, slowElections, slowInSync, slowProducerIds, slowTransactions } from './all-disks-slow.ts';
import {
  clientsOfSlowNetwork,
  fullGatewayLink,
  fullLinks,
  oneSlowNetwork,
  snapshotsOverFullLink,
} from './full-links.ts';
import {
  busyRestart,
  longTurns,
  noisyMachines,
  oneHangingDisk,
  oneSlowDisk,
  oneStarvedBroker,
  slowQuorums,
} from './one-slow-broker.ts';

export const SLOW_STORIES = {
  allDisksSlow,
  busyRestart,
  longTurns,
  noisyMachines,
  oneHangingDisk,
  oneSlowDisk,
  oneStarvedBroker,
  slowElections,
  slowInSync,
  slowProducerIds,
  slowQuorums,
  slowTransactions,
  fullGatewayLink,
  fullLinks,
  oneSlowNetwork,
  clientsOfSlowNetwork,
  snapshotsOverFullLink,
};
