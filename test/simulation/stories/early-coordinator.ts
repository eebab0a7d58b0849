/**
 * A coordinator dies after it told a member of a new generation, before its followers know of the commit. Stalled disks
 * keep the next coordinator from applying that generation. New members must wait or get a later generation, and the
 * existing member must get no fatal error.
 */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { heartbeatApi } from '../../../src/kafka-protocol/messages/heartbeat.ts';
import { joinGroupApi } from '../../../src/kafka-protocol/messages/join-group.ts';
import { syncGroupApi } from '../../../src/kafka-protocol/messages/sync-group.ts';
import { brokerId } from '../../../src/std/brands.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { expectSurvivedCode } from '../cluster/survived-codes.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const GROUP = 'group';
const STEP_MS = 20_000;
const ANSWER_MS = 5_000;
const SESSION_MS = 600;
const STALL_MS = 1_500;

interface Joined {
  readonly memberId: string;
  readonly generationId: number;
}

export async function earlyCoordinator(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { client, nodes, network, oracle, random, time } = cluster;
  await cluster.form();
  await cluster.retry(() => client.coordinatorOf(GROUP), STEP_MS, 'There is no coordinator');
  await cluster.until(() => cluster.leaderOf() !== undefined, STEP_MS, 'There is no coordinator');
  const old = cluster.leaderOf()!;
  const others = nodes.filter((node) => node !== old);
  oracle.onCommitted = (_brokerId, _group, isGeneration) => {
    if (!isGeneration) return;
    for (const { brokerId: other } of others) network.block(brokerId(old.brokerId), brokerId(other));
  };
  const told = await join(cluster, old);
  oracle.onCommitted = () => undefined;
  old.crash(random, false);
  network.heal();
  const isLed = (node: SimulatedNode): boolean => cluster.replicaOf(node)?.role === 'leader';
  await cluster.until(() => others.some(isLed), STEP_MS, 'Nobody takes over from a coordinator that died');
  const next = others.find(isLed)!;
  for (const node of others) node.stalledUntilMs = time.now + STALL_MS;
  await resume(cluster, next, told);
  const { generationId } = await join(cluster, next);
  if (generationId <= told.generationId) {
    throw new Violation(
      `Generation ${generationId} is given to another member after a member was told ${told.generationId}`,
    );
  }
  old.start();
  const isEven = (): boolean => cluster.replicaOf(old)?.appliedIndex === cluster.replicaOf(next)?.appliedIndex;
  await cluster.until(isEven, STEP_MS, 'A broker is not caught up');
}

/** Sends a Heartbeat, and repeats SyncGroup as a client does after a lost response. */
async function resume(
  cluster: StoryCluster,
  { port }: SimulatedNode,
  { memberId, generationId }: Joined,
): Promise<void> {
  const { client } = cluster;
  const member = { groupId: GROUP, memberId, generationId };
  const ask = async (): Promise<void> => {
    const connection = (await client.connect(port))!;
    const { errorCode } = await connection.request(heartbeatApi, 3, member, ANSWER_MS);
    expectSurvivedCode(client, 'Heartbeat', errorCode);
    const synced = await connection.request(syncGroupApi, 3, { ...member, assignments: [] }, ANSWER_MS);
    expectSurvivedCode(client, 'SyncGroup', synced.errorCode);
    connection.close();
  };
  await cluster.settle(ask(), ANSWER_MS, 'A coordinator that loads does not answer');
}

/** Resolves once the new member has its assignment. */
function join(cluster: StoryCluster, { port }: SimulatedNode): Promise<Joined> {
  let memberId = '';
  const { client } = cluster;
  const attempt = async (): Promise<Joined | undefined> => {
    const connection = await client.connect(port);
    if (connection === undefined) return undefined;
    try {
      const joined = await connection.request(
        joinGroupApi,
        5,
        {
          groupId: GROUP,
          sessionTimeoutMs: SESSION_MS,
          rebalanceTimeoutMs: SESSION_MS,
          memberId,
          protocolType: 'consumer',
          protocols: [{ name: 'range', metadata: Buffer.from('any') }],
        },
        ANSWER_MS,
      );
      expectSurvivedCode(client, 'JoinGroup', joined.errorCode);
      if (joined.errorCode === ErrorCode.MEMBER_ID_REQUIRED) memberId = joined.memberId;
      if (joined.errorCode !== 0) return undefined;
      const assignments = [{ memberId, assignment: Buffer.from('all') }];
      const { generationId } = joined;
      const synced = await connection.request(
        syncGroupApi,
        3,
        { groupId: GROUP, generationId, memberId, assignments },
        ANSWER_MS,
      );
      expectSurvivedCode(client, 'SyncGroup', synced.errorCode);
      return synced.errorCode === 0 ? { memberId, generationId } : undefined;
    } finally {
      connection.close();
    }
  };
  return cluster.retry(attempt, STEP_MS, 'A member does not get into its group');
}
