/**
 * A user is deleted while one broker is cut off. After the response, no connected broker may serve the user, even on an
 * existing connection. The isolated broker must do the same when it returns, even if the user was recreated.
 */
import type { Credentials } from '../../../src/client/log-in.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { alterUserScramCredentialsApi } from '../../../src/kafka-protocol/messages/alter-user-scram-credentials.ts';
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { SCRAM_MECHANISMS, saltPassword } from '../../../src/kafka-protocol/sasl/scram-keys.ts';
import { Secret } from '../../../src/std/secret.ts';
import { LOGIN, LOGIN_PROPERTIES } from '../cluster/simulated-login.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const STEP_MS = 60_000;
const ANSWER_MS = 15_000;
const ALICE: Credentials = { mechanism: 'SCRAM-SHA-256', user: 'alice', password: new Secret('alices') };
const [MECHANISM] = SCRAM_MECHANISMS;
const SALT = Buffer.from('salt');
const UPSERTION = {
  name: ALICE.user,
  mechanism: MECHANISM!.code,
  iterations: 4096,
  salt: SALT,
  saltedPassword: saltPassword(MECHANISM!, ALICE.password.reveal(), { salt: SALT, iterations: 4096 }),
};

export async function deletedUser(seed: number): Promise<void> {
  const properties = { ...LOGIN_PROPERTIES, 'sasl.enabled.mechanisms': `${LOGIN.mechanism},${ALICE.mechanism}` };
  const cluster = new StoryCluster(seed, [1, 1, 1], properties);
  const { nodes, random, client, clients, network } = cluster;
  clients.login = LOGIN;
  await cluster.form();
  await alter(cluster, { deletions: [], upsertions: [UPSERTION] });
  clients.login = ALICE;
  const connections = await cluster.settle(
    Promise.all(nodes.map(({ port }) => client.connect(port))),
    STEP_MS,
    'A user cannot log in',
  );
  clients.login = LOGIN;
  const isServed = async (at: number): Promise<boolean> => {
    const asked = connections[at]!.request(metadataApi, 8, { topics: [] }, ANSWER_MS);
    return cluster.settle(
      asked.then(
        () => true,
        () => false,
      ),
      STEP_MS,
      'A request has no end',
    );
  };
  const served = [await isServed(0), await isServed(1), await isServed(2)];
  if (served.includes(false)) throw new Violation('A user who logged in is not served');

  const away = random.below(nodes.length);
  const others = nodes.filter((_, at) => at !== away);
  for (const { brokerId } of others) {
    network.block(nodes[away]!.driver!.brokerId, nodes[brokerId - 1]!.driver!.brokerId);
    network.block(nodes[brokerId - 1]!.driver!.brokerId, nodes[away]!.driver!.brokerId);
  }
  await alter(cluster, { deletions: [{ name: ALICE.user, mechanism: MECHANISM!.code }], upsertions: [] });
  for (const { brokerId } of others) {
    if (await isServed(brokerId - 1))
      throw new Violation(`Broker ${brokerId} serves a user whose deletion was answered`);
  }
  if (random.chance(0.5)) await alter(cluster, { deletions: [], upsertions: [UPSERTION] });
  network.heal();
  await cluster.until(() => !connections[away]!.isOpen, STEP_MS, 'A returning broker keeps serving a deleted user');
}

async function alter(
  cluster: StoryCluster,
  body: { deletions: { name: string; mechanism: number }[]; upsertions: (typeof UPSERTION)[] },
): Promise<void> {
  const { client } = cluster;
  const attempt = async (): Promise<true | undefined> => {
    const answer = await client.ask(alterUserScramCredentialsApi, 0, body, ANSWER_MS);
    const errorCode = answer?.results[0]?.errorCode;
    // An earlier attempt may have done it.
    if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.RESOURCE_NOT_FOUND) return true;
    client.switchBroker();
    return undefined;
  };
  await cluster.retry(attempt, STEP_MS, 'A user is not changed');
}
