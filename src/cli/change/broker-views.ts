/** Each broker's state for `flotilla upgrade`, queried over the Kafka port. */

import type { Finding } from '../../admin-api/finding.ts';
import { hostsAmong } from '../../client/admin/broker-hosts.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { type Visit, visitBrokers } from '../../client/operations/visit-brokers.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../std/feature-level.ts';
import { VERSION } from '../../std/version.ts';

export interface BrokerView {
  readonly id: number;
  /** Undefined if the broker is offline and no other reports its address. */
  readonly host: string | undefined;
  /** broker.host */
  readonly brokerHost?: string | undefined;
  readonly isController: boolean;
  /** Undefined if the broker is offline. */
  readonly version: string | undefined;
  readonly commit?: string | undefined;
  /** Changes with every restart. */
  readonly session: number | undefined;
  /** Why the broker is not ready. Undefined if it is. */
  readonly unready: string | undefined;
  readonly problems: readonly Finding[];
}

/** Omits offline brokers that hold no replicas. */
export async function viewBrokers(client: KafkaClient): Promise<readonly BrokerView[]> {
  const { brokers, topics, controllerId } = await client.metadata(null);
  const visits = await visitBrokers(client, brokers);
  const partitions = topics.flatMap((topic) => topic.partitions);
  const registered = visits.flatMap(({ status }) => status?.brokers ?? []);
  const hosts = hostsAmong(registered);
  const needed = registered.filter(({ isNeeded }) => isNeeded);
  const live = brokers.map(({ nodeId }) => nodeId);
  const ids = new Set([...live, ...needed.map(({ id }) => id), ...partitions.flatMap((each) => each.replicaNodes)]);
  return [...ids]
    .sort((a, b) => a - b)
    .map((id) => {
      const visit = visits.find((each) => each.id === id);
      return {
        id,
        host: (visit ?? needed.find((each) => each.id === id))?.host,
        brokerHost: hosts.get(id),
        isController: id === controllerId,
        version: visit && versionOf(visit),
        commit: visit?.status?.commit,
        session: visit?.status?.session,
        unready: visit !== undefined && live.includes(id) ? unreadiness(visit) : 'it is offline',
        problems: visit?.problems ?? [],
      };
    });
}

/** Builds between two releases share a version number, and may carry no commit. Their feature levels may differ. */
function versionOf({ status, highestLevel }: Visit): string | undefined {
  const isOtherBuild = status?.version === VERSION && highestLevel !== HIGHEST_FEATURE_LEVEL;
  return isOtherBuild ? `${VERSION} (feature level ${highestLevel})` : status?.version;
}

function unreadiness({ status }: Visit): string | undefined {
  if (status === undefined) return 'it is not responding';
  return status.ready ? undefined : (status.reason ?? 'it is starting');
}
