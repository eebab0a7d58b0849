import { expect, it } from 'vitest';
import type { ClusterPlan } from './cluster-plan.ts';
import type { SimulatedNode } from './simulated-node.ts';
import { StoreLosses } from './store-losses.ts';

const IDS = [1, 2, 3, 4, 5];

it.each([
  { voters: IDS, mayLose: [2, 3, 4, 5] },
  { voters: [1, 2, 3], mayLose: [4, 5] },
])('a second lost disk leaves a majority of the metadata voters $voters', ({ voters, mayLose }) => {
  const driver = { get: () => ({ membership: { voters: voters.map((brokerId) => ({ brokerId })) } }) };
  const nodes = IDS.map((brokerId) => ({ brokerId, driver }) as unknown as SimulatedNode);
  const plan = { voters: IDS, replicationFactor: 5, faults: ['wipe'] } as unknown as ClusterPlan;
  const losses = new StoreLosses({ plan, nodes, isSettled: () => true });
  losses.noticeRecovery();
  losses.lost(nodes[0]!);
  expect(nodes.filter((node) => losses.mayLose(node)).map(({ brokerId }) => brokerId)).toEqual(mayLose);
});
