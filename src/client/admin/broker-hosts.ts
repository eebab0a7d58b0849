import type { RegisteredBroker } from '../../admin-api/doctor.ts';
import { DOCTOR } from '../../admin-api/doctor.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { runCommand } from './run-command.ts';

/** The registered brokers that have a broker.host, by id. Needs DESCRIBE on the cluster. */
export async function brokerHosts(client: KafkaClient): Promise<ReadonlyMap<number, string>> {
  const { controllerId, brokers } = await client.metadata([]);
  const asked = brokers.find(({ nodeId }) => nodeId === controllerId) ?? brokers[0];
  return hostsAmong(asked === undefined ? [] : (await runCommand(client, DOCTOR.status, {}, asked.nodeId)).brokers);
}

export function hostsAmong(brokers: readonly RegisteredBroker[]): ReadonlyMap<number, string> {
  return new Map(brokers.flatMap(({ id, brokerHost }) => (brokerHost === undefined ? [] : [[id, brokerHost]])));
}
