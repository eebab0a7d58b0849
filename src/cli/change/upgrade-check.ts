/** Finds the brokers of 0.5.0 whose properties this version may reject, before an upgrade takes one of them down. */
import { type Config, describeConfigs } from '../../client/configs.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { visitBrokers } from '../../client/operations/visit-brokers.ts';
import { messageOf } from '../../std/message-of.ts';

/** The highest feature level of the versions that accept these properties. */
const UNCHECKED_LEVEL = 17;
const IN_CLEAR = [
  "has secured listeners, but replicates records in clear over Kafka's controller listener. This version may refuse to start with that. Do one of these first:",
  '- Turn on TLS between the brokers, in three rolling restarts of their present version: raft.tls.mode=accept, then dial, then required (docs/security.md). flotilla upgrade --all --no-check does such a restart.',
  '- If only brokers can reach that port, set raft.network.trusted=true on each.',
].join('\n');
const OPEN_CONTROLLER =
  'has secured listeners, but also serves clients on its PLAINTEXT listener CONTROLLER. This version may refuse to start with that. Remove it from listeners, or rename it if clients use it.';
const CHECKED = 'Pass --no-check once flotilla check FILE of this version accepts the properties of each broker';

/** Throws for such a broker. One that does not respond is left out, because its restart takes nothing down. */
export async function checkProperties(client: KafkaClient): Promise<void> {
  const visits = await visitBrokers(client, (await client.metadata([])).brokers);
  for (const { id, highestLevel } of visits) {
    if (highestLevel === undefined || highestLevel > UNCHECKED_LEVEL) continue;
    const configs = await describeConfigs(client, { kind: 'broker', name: `${id}` }).catch((error: unknown) => {
      throw new Error(`The properties of broker ${id} cannot be checked. ${messageOf(error)}. ${CHECKED}`);
    });
    const problem = problemIn(configs);
    if (problem !== undefined) throw new Error(`Broker ${id} ${problem}\n${CHECKED}. No broker was restarted`);
  }
}

/**
 * 0.5.0 sets raft.network.trusted for a PLAINTEXT controller listener, and shows it as if the user had. It does not show
 * the inter-broker listener either. The controller listener's only trace is its entry in the map of protocols.
 */
export function problemIn(configs: readonly Pick<Config, 'name' | 'value' | 'source'>[]): string | undefined {
  const written = (name: string): string =>
    configs.find((config) => config.name === name && config.source === 'file')?.value?.trim() ?? '';
  const entries = (name: string): string[][] =>
    written(name)
      .toUpperCase()
      .split(',')
      .map((entry) => entry.trim().split(':'));
  const protocols = new Map(entries('listener.security.protocol.map').map(([name, protocol]) => [name, protocol]));
  const listeners = entries('listeners').flatMap(([name]) => name || []);
  if (listeners.every((name) => (protocols.get(name) ?? name) === 'PLAINTEXT')) return undefined;
  if (listeners.includes('CONTROLLER') && protocols.get('CONTROLLER') === 'PLAINTEXT') return OPEN_CONTROLLER;
  if (written('raft.network.trusted') !== 'true' || written('raft.tls.mode') === 'required') return undefined;
  if (/^\d+@(localhost|127\.0\.0\.1|\[::1\]):\d+$/.test(written('controller.quorum.voters'))) return undefined;
  const hasController = [...protocols].some(
    ([name = '', protocol]) => protocol === 'PLAINTEXT' && !listeners.includes(name),
  );
  return hasController ? IN_CLEAR : undefined;
}
