/** The group coordinator of a {@link FakeBroker}. Its commands are applied one turn later. */

import { consumerGroupTimes } from '../../src/broker/config/group-config.ts';
import { decodeGroupCommand } from '../../src/modules/groups/group-command.ts';
import { GroupCoordinator } from '../../src/modules/groups/group-coordinator.ts';
import { GroupShard } from '../../src/modules/groups/group-shard.ts';
import { GroupState } from '../../src/modules/groups/group-state.ts';
import type { ProposalOutcome } from '../../src/raft/raft-group.ts';
import { logIndex, term } from '../../src/std/brands.ts';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { DEFAULT_CONFIG } from './default-config.ts';
import type { FakeBroker } from './fake-broker.ts';

const CONFIG = {
  initialRebalanceDelayMs: 1,
  sessionTimeoutMinMs: 0,
  sessionTimeoutMaxMs: 2 ** 31 - 1,
  membersMax: 20,
  offsetMetadataLengthMax: 4096,
  offsetsRetentionMs: 1_000_000,
  consumerMembersMax: 20,
  assignors: ['uniform', 'range'],
  migrationPolicy: 'bidirectional',
  ordersConnections: true,
  shareProperties: DEFAULT_CONFIG,
} as const;

export function fakeCoordinator(broker: FakeBroker, random = new SeededRandom(1)): GroupCoordinator {
  const { cluster, timers, clock } = broker.services;
  const coordinator = new GroupCoordinator(broker.core);
  Object.assign(coordinator.config, CONFIG);
  const state = new GroupState();
  const shard = new GroupShard({
    log: {
      isLeader: true,
      isReady: true,
      propose: (command: Uint8Array, done: (outcome: ProposalOutcome) => void) =>
        timers.soon(() => {
          const result = state.apply(decodeGroupCommand(command), { index: 1, producerId: undefined }).errorCode;
          done({ kind: 'applied', index: logIndex(1), term: term(1), result });
        }),
      readBarrier: (done: (confirmed: boolean) => void) => timers.soon(() => done(true)),
    },
    transactions: {
      write: ({ producerId }, command, done) =>
        timers.soon(() => done(state.apply(decodeGroupCommand(command), { index: 1, producerId }).errorCode)),
    },
    state,
    environment: { clock, timers, random },
    config: CONFIG,
    deletionTimeMs: () => undefined,
    stampMs: () => 0,
    image: () => cluster.image,
    timesOf: (groupId) => consumerGroupTimes(groupId, cluster.image, broker.core.config),
    events: broker.core.log,
    refreshTopics: () => coordinator.refreshTopics(),
  });
  shard.leadershipChanged();
  coordinator.addShard(0, shard);
  return coordinator;
}
