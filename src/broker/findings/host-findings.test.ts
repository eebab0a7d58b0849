import { expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import type { Finding } from '../../admin-api/finding.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import { brokerId } from '../../std/brands.ts';
import { clusterFindings } from './cluster-findings.ts';
import { placementFindings } from './placement-findings.ts';

interface Trouble {
  readonly offline?: readonly number[];
  readonly drained?: readonly number[];
}

/** Each letter of `hosts` is the host of one broker. Brokers 1, 2 and 3 are the voters, and have the topic orders. */
function findings(hosts: string, { offline = [], drained = [] }: Trouble = {}): Finding[] {
  const broker = new FakeBroker();
  const { replicas: voters } = broker.addTopic('orders', [2, 2]).partitions[0]!;
  for (const [at, brokerHost] of [...hosts].entries()) {
    broker.brokers.set(at + 1, { ...broker.brokers.get(1)!, brokerId: brokerId(at + 1), brokerHost });
    broker.live.add(at + 1);
  }
  for (const id of offline) broker.live.delete(id);
  const { cluster } = broker.services;
  const image = { ...cluster.image, drained: new Set(drained.map(brokerId)) };
  const raft = {
    get: () => ({ membership: { voters, votersOutgoing: [], learners: [] } }),
    leaderOf: (id: number) => broker.leaders.get(id),
    featureLevelOf: () => undefined,
    startsOf: () => 0,
  } as unknown as RaftGroups;
  const sources = { cluster: { ...cluster, image, controllerId: cluster.brokerId }, raft };
  return [...clusterFindings(sources), ...placementFindings(sources)];
}

test('brokers that share a host are no problem by themselves', () => {
  expect(findings('abcabc')).toEqual([]);
});

test('replicas and voters on one host are reported, with a command if no host is free', () => {
  expect(findings('abb')).toMatchObject([
    { code: 'replicas-share-host', command: 'flotilla partitions move orders 0 --to 1,2' },
    { code: 'voters-share-host', problem: 'Metadata voters 2, 3 are on one host (b)' },
  ]);
  expect(findings('abbc')[0]!.remedy).toContain('the controller is moving them apart');
});

test('a host that is offline is one finding, and can be decommissioned only if another takes its place', () => {
  const [alone, ...others] = findings('abcabc', { offline: [3, 6] });
  expect([alone!.problem, alone!.command, others]).toEqual(['Host c is offline, with brokers 3, 6', undefined, []]);
  expect(findings('abcabcd', { offline: [3, 6] })).toMatchObject([{ command: 'flotilla decommission --host c' }]);
});

test('a drain is stuck only if no broker of the host can take over', () => {
  expect(findings('abcabc', { drained: [3] })).toEqual([]);
  expect(findings('abcabc', { drained: [3, 6] })).toMatchObject([
    {
      problem: 'Host c is being drained, but still has 2 partitions: orders-0, orders-1',
      command: 'flotilla undrain --host c',
    },
  ]);
});
