/**
 * A permission is revoked while a broker is offline. That broker restarts in isolation, and must serve no client until
 * its metadata is current. Then it must deny the request.
 */
import type { Connection } from '../../../src/client/connection.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { createAclsApi } from '../../../src/kafka-protocol/messages/create-acls.ts';
import { deleteAclsApi } from '../../../src/kafka-protocol/messages/delete-acls.ts';
import { listOffsetsApi } from '../../../src/kafka-protocol/messages/list-offsets.ts';
import { nameOfCode } from '../../chaos/clients/outcome.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { VirtualClient } from '../cluster/virtual-client.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'guarded';
const STEP_MS = 30_000;
const ANSWER_MS = 5_000;
const ALONE_MS = 3_000;
const RETRY_MS = 20;

export async function revokedMeanwhile(seed: number): Promise<void> {
  const users = { isStrict: false, quota: undefined };
  const cluster = new StoryCluster(seed, [1, 1, 1], {}, undefined, users);
  const { client, nodes, network, random, time } = cluster;
  // Anybody can claim the client id of the command line, which a broker serves before it has caught up.
  const guest = new VirtualClient({ ...client.options, user: 'guest' }).asTool();
  await cluster.form();
  const acl = { resourceType: 2, resourceName: TOPIC, principal: 'User:guest', host: '*', operation: 8 };
  await change(cluster, async (connection) => {
    const creations = [{ ...acl, permissionType: 3 }];
    return (await connection.request(createAclsApi, 2, { creations }, ANSWER_MS)).results[0]!.errorCode;
  });
  const away = random.pick(nodes);
  const before = await cluster.retry(() => codeAt(guest, away), STEP_MS, 'A guest is not answered');
  if (before !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) throw new Violation(`A guest gets ${nameOfCode(before)}`);

  away.crash(random, false);
  await change(cluster, async (connection) => {
    const anything = { principalFilter: null, hostFilter: null, operation: 1, permissionType: 1 };
    const filters = [{ resourceTypeFilter: 2, resourceNameFilter: TOPIC, patternTypeFilter: 3, ...anything }];
    return (await connection.request(deleteAclsApi, 2, { filters }, ANSWER_MS)).filterResults[0]!.errorCode;
  });
  cluster.isolate(away);
  away.start();
  let code: number | undefined;
  const untilMs = time.now + ALONE_MS;
  const tryAlone = async (): Promise<void> => {
    while (code === undefined && time.now < untilMs) {
      code = await codeAt(guest, away);
      await client.sleep(RETRY_MS);
    }
  };
  await cluster.settle(tryAlone(), STEP_MS, 'A guest does not end');
  if (code !== undefined) throw new Violation(`A broker with stale ACLs responds with ${nameOfCode(code)}`);
  network.heal();
  const after = await cluster.retry(() => codeAt(guest, away), STEP_MS, 'A broker that is back serves nobody');
  if (after !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
    throw new Violation(`A guest gets ${nameOfCode(after)} after the revocation`);
  }
}

/** Asks brokers until one has done it. */
async function change(cluster: StoryCluster, ask: (connection: Connection) => Promise<number>): Promise<void> {
  const { client, random, nodes } = cluster;
  const attempt = async (): Promise<true | undefined> => {
    const connection = await client.connect(random.pick(nodes).port);
    if (connection === undefined) return undefined;
    const code = await ask(connection).finally(() => connection.close());
    return code === ErrorCode.NONE ? true : undefined;
  };
  await cluster.retry(attempt, STEP_MS, 'ACLs are not changed');
}

/** The broker's error code for the topic, which does not exist. Undefined without a response. */
async function codeAt(guest: VirtualClient, node: SimulatedNode): Promise<number | undefined> {
  const connection = await guest.connect(node.port);
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1 }] }];
  const answer = await connection
    ?.request(listOffsetsApi, 2, { replicaId: -1, isolationLevel: 0, topics }, 500)
    .catch(() => undefined);
  connection?.close();
  return answer?.topics[0]?.partitions[0]?.errorCode;
}
