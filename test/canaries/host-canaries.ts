import type { Canary } from './canaries.ts';

export const HOST_CANARIES: readonly Canary[] = [
  {
    name: 'created-on-one-host',
    bug: 'A new partition gets two brokers of one host while another host is down',
    harness: 'story',
    story: 'hostLost',
    file: 'src/broker/cluster/placement.ts',
    find: 'const taken = hosts.lanesOf(best.id);',
    replace: 'const taken = [best.id];',
    also: [
      {
        file: 'src/broker/cluster/changes/brokers-for-new.ts',
        find: 'if (liveHosts >= factor)',
        replace: 'if (liveBrokers.length >= factor)',
      },
      {
        file: 'src/broker/cluster/placement.ts',
        find: 'replicationFactor <= hosts.count(',
        replace: '0 <= hosts.count(',
      },
    ],
  },
  {
    name: 'replaced-on-one-host',
    bug: 'The replicas of a lost host go to a host that has them already',
    harness: 'story',
    story: 'hostLost',
    file: 'src/broker/cluster/next-moves.ts',
    find: '!this.#hosts.isTaken(id, others)',
    replace: '!others.includes(id)',
    also: [
      { file: 'src/broker/cluster/changes/set-replicas.ts', find: 'isNew(id) && isCrowding(id, at)', replace: 'false' },
    ],
  },
  {
    name: 'vote-on-one-host',
    bug: 'The vote of a lost host goes to a host that has one',
    harness: 'story',
    story: 'hostLost',
    file: 'src/broker/cluster/metadata-membership.ts',
    find: '!hosts.isTaken(brokerId, apart)',
    replace: '!apart.includes(brokerId)',
  },
  {
    name: 'assigned-to-one-host',
    bug: 'A manual assignment may name two brokers of one host',
    harness: 'story',
    story: 'hostLost',
    file: 'src/broker/cluster/changes/placement-refusals.ts',
    find: 'shared !== undefined',
    replace: 'false',
  },
  {
    name: 'changed-host-ignored',
    bug: 'A broker that starts with another broker.host keeps the old one',
    harness: 'story',
    story: 'hostRenamed',
    file: 'src/broker/cluster/broker-registrar.ts',
    find: 'known.brokerHost === broker.brokerHost',
    replace: 'true',
  },
  {
    name: 'shared-host-not-repaired',
    bug: 'Replicas stay together after a broker changed its broker.host',
    harness: 'story',
    story: 'hostRenamed',
    file: 'src/broker/cluster/replica-mover.ts',
    find: 'crowdedPartitions(stateMachine.image).length > 0',
    replace: 'false',
  },
];
