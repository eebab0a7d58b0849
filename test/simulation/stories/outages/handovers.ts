/**
 * Each broker restarts gracefully, while clients poll all of them. Every response names a leader and a coordinator, and
 * a list of groups or transactional ids is complete unless one of its parts has an error.
 */
import type { Connection } from '../../../../src/client/connection.ts';
import { findCoordinatorApi } from '../../../../src/kafka-protocol/messages/find-coordinator.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { RoutedConnection } from '../../cluster/virtual-client.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { createListed, GROUP, LISTS, type Part } from './listed-keys.ts';

const POLL_MS = 2;

export async function handovers(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'transaction.state.log.num.partitions': '1' });
  const { nodes, client } = cluster;
  await cluster.form();
  await cluster.createTopic('orders');
  await createListed(cluster, 'orders');
  // An election then spans several polls.
  for (const node of nodes) node.slowDiskMs = 20;

  let isOver = false;
  const poll = async (check: (connections: readonly Connection[]) => Promise<unknown>): Promise<void> => {
    const routes = nodes.map(({ port }) => new RoutedConnection(client, () => Promise.resolve(port)));
    while (!isOver) {
      const connections = await Promise.all(routes.map((route) => route.get()));
      await check(connections.filter((each) => each !== undefined));
      await client.sleep(POLL_MS);
    }
  };
  const checks = [
    ...nodes.map((_, at) => (connections: readonly Connection[]) => expectNamed(connections[at])),
    ...Object.keys(LISTS).map((name) => (connections: readonly Connection[]) => expectWhole(name, connections)),
  ];
  for (const check of checks) poll(check).catch((error: unknown) => cluster.fail(error));

  for (const node of nodes) {
    await cluster.step(node.stop());
    node.start();
    await cluster.until(() => nodes.every(({ isReady }) => isReady), cluster.stepMs, 'A broker does not return');
  }
  isOver = true;
}

async function expectNamed(connection: Connection | undefined): Promise<void> {
  const metadata = await connection?.request(metadataApi, 8, { topics: [{ name: 'orders' }] }).catch(() => undefined);
  const leader = metadata?.topics[0]?.partitions[0]?.leaderId;
  if (metadata?.brokers.every(({ nodeId }) => nodeId !== leader)) {
    throw new Violation(`Metadata names leader ${leader} during a graceful restart, which is no listed broker`);
  }
  const found = await connection?.request(findCoordinatorApi, 2, { key: GROUP, keyType: 0 }).catch(() => undefined);
  if (found?.errorCode) throw new Violation('FindCoordinator names no coordinator during a graceful restart');
}

async function expectWhole(name: string, connections: readonly Connection[]): Promise<void> {
  const parts = await Promise.all(connections.map((each) => LISTS[name]!(each).catch(() => undefined)));
  const isEmpty = (part: Part | undefined): boolean => part?.errorCode === 0 && part.entries === 0;
  if (parts.length > 0 && parts.every(isEmpty)) throw new Violation(`${name} omits an entry without an error`);
}
