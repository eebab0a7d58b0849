/** A password is salted before it leaves this machine. */
import type { KafkaClient } from '../../client/kafka-client.ts';
import { expectNone } from '../../client/request-error.ts';
import { alterUserScramCredentialsApi } from '../../kafka-protocol/messages/alter-user-scram-credentials.ts';
import { PRINTABLE_RANDOM_BYTES, printableRandom } from '../../kafka-protocol/sasl/printable-random.ts';
import { type ScramMechanism, saltPassword } from '../../kafka-protocol/sasl/scram-keys.ts';
import { nodeRandom } from '../../node/node-random.ts';

export const ITERATIONS_DEFAULT = 4_096;

type Changes = Parameters<typeof KafkaClient.prototype.askController<typeof alterUserScramCredentialsApi>>[0]['body'];

export function credentialOf(
  name: string,
  mechanism: ScramMechanism,
  password: string,
  iterations: number,
): Changes['upsertions'][number] {
  const salt = Buffer.from(printableRandom(nodeRandom.bytes(PRINTABLE_RANDOM_BYTES)));
  const saltedPassword = saltPassword(mechanism, password, { salt, iterations });
  return { name, mechanism: mechanism.code, iterations, salt, saltedPassword };
}

/** A request may name each user only once, so each mechanism needs its own. */
export async function alterUsers(client: KafkaClient, body: Changes): Promise<void> {
  const { results } = await client.askController({ api: alterUserScramCredentialsApi, body });
  for (const { user, errorCode, errorMessage } of results) expectNone(`User ${user}`, errorCode, errorMessage);
}
