/**
 * The bug: a consumer looks for its coordinator only when it joins. Commits and heartbeats retry a dead or former one
 * until they run out of retries, and a consumer that cannot leave holds up its group for a session timeout.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { entryOf } from '../../std/entry-of.ts';
import { protocolError } from '../exchange.ts';
import type { Load, RetrySettings } from '../internals.ts';
import { wrap } from '../wrap.ts';
import { isOneOf, isTimeout, isUnreachable, withoutClientRetries } from './errors.ts';
import type { ConsumerCluster, GroupApi, GroupBroker, Runner } from './internals.ts';
import { QuickRetries } from './quick-retries.ts';

const APIS: readonly GroupApi[] = ['joinGroup', 'syncGroup', 'heartbeat', 'leaveGroup', 'offsetFetch', 'offsetCommit'];
const MOVING = ['NOT_COORDINATOR_FOR_GROUP', 'GROUP_COORDINATOR_NOT_AVAILABLE', 'GROUP_LOAD_IN_PROGRESS'];

const isFailover = (error: unknown): boolean => isUnreachable(error) || isOneOf(error, MOVING);

export interface Coordinator {
  /** kafkajs takes this for the coordinating broker. */
  readonly standIn: GroupBroker;
  /** Repeats `send` through a failover. */
  call(api: string, send: (broker: GroupBroker) => unknown): Promise<unknown>;
  forget(): void;
}

export function repairMovedCoordinator(runner: Runner, retry: RetrySettings, load: Load): Coordinator {
  const { cluster, groupId } = runner.consumerGroup;
  const { brokerPool } = cluster;
  /** A successful heartbeat must not give a failing commit more time. */
  const retriesByApi = new Map<string, QuickRetries>();
  let known: GroupBroker | undefined;
  let search: Promise<GroupBroker> | undefined;
  let coordinatorId: number | undefined;
  /** The broker that was used last, which is the one that has failed when a search begins. */
  let lastNodeId: string | undefined;
  let isStopping = false;

  function connectTo(nodeId: string): ReturnType<typeof brokerPool.findBroker> {
    lastNodeId = nodeId;
    return brokerPool.findBroker({ nodeId });
  }

  /** kafkajs's own search backs off, asks the broker that has just failed, and hides authorization errors. */
  async function find(): Promise<GroupBroker> {
    const others = cluster.getNodeIds().filter((nodeId) => nodeId !== lastNodeId);
    const sourceId = others[Math.floor(Math.random() * others.length)] ?? lastNodeId!;
    const source = await connectTo(sourceId).catch(async (error: unknown) => {
      // The known brokers may all be gone.
      if (!isStopping && isUnreachable(error)) await cluster.refreshMetadata();
      throw error;
    });
    const { nodeId, host, port } = (await source.findGroupCoordinator({ groupId, coordinatorType: 0 })).coordinator;
    if (nodeId < 0) throw protocolError(load, ErrorCode.COORDINATOR_NOT_AVAILABLE);
    const address = brokerPool.brokers[nodeId]?.connectionPool;
    if (address?.host !== host || address.port !== port) await cluster.refreshMetadata();
    // The former coordinator has probably lost its partitions too.
    else if (nodeId !== (coordinatorId ?? nodeId)) brokerPool.metadataExpireAt = null;
    coordinatorId = nodeId;
    known = await connectTo(`${nodeId}`);
    return known;
  }

  function findOnce(): Promise<GroupBroker> {
    search ??= find().finally(() => {
      search = undefined;
    });
    return search;
  }

  function forget(): void {
    known = undefined;
  }

  async function call(api: string, send: (broker: GroupBroker) => unknown): Promise<unknown> {
    const retries = entryOf(retriesByApi, api, () => new QuickRetries(retry));
    for (let attempt = 0; ; attempt++) {
      try {
        const response = await send(known?.isConnected() ? known : await findOnce());
        retries.reset();
        return response;
      } catch (thrown) {
        const error = withoutClientRetries(thrown);
        if (isFailover(error) || isTimeout(error)) forget();
        if (!isFailover(error) || (isStopping && attempt > 0) || !(await retries.waitForNext())) throw error;
      }
    }
  }

  const standIn = { isConnected: (): boolean => true } as GroupBroker;
  for (const api of APIS) standIn[api] = (request) => call(api, (broker) => broker[api](request));

  // Assigners and `describeGroup()` keep the real cluster.
  const view: ConsumerCluster = Object.create(cluster);
  view.findGroupCoordinator = async (group): Promise<GroupBroker> => {
    forget();
    await call('findCoordinator', () => {}).catch(async (error: unknown) => {
      if (isStopping || !isFailover(error)) throw error;
      // This search has the client's retries, which may outlast the consumer's.
      known = await cluster.findGroupCoordinator(group);
    });
    return standIn;
  };
  runner.consumerGroup.cluster = view;
  wrap(runner, 'stop', (stop) => {
    isStopping = true;
    return stop();
  });
  return { standIn, call, forget };
}
