/** What `flotilla upgrade` knows of each broker, asked over the Kafka port. Brokers that are too old to say it are judged by what the cluster says of their replicas. */

import type { Finding } from '../admin-api/finding.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { type Visit, visitBrokers } from '../client/visit-brokers.ts';
import { HIGHEST_FEATURE_LEVEL } from '../std/feature-level.ts';
import { VERSION } from '../std/version.ts';

export interface BrokerView {
  readonly id: number;
  /** Undefined: it is away, and no broker is new enough to say where it belongs. */
  readonly host: string | undefined;
  readonly isController: boolean;
  /** Undefined: away, or too old to say it. */
  readonly version: string | undefined;
  /** Another one after each start. */
  readonly session: number | undefined;
  /** Undefined: it is ready. */
  readonly unready: string | undefined;
  readonly problems: readonly Finding[];
}

/** Leaves out those that are away and hold nothing. */
export async function viewBrokers(client: KafkaClient): Promise<readonly BrokerView[]> {
  const { brokers, topics, controllerId } = await client.metadata(null);
  const visits = await visitBrokers(client, brokers);
  const partitions = topics.flatMap((topic) => topic.partitions);
  const needed = visits.flatMap(({ status }) => status?.brokers ?? []).filter(({ isNeeded }) => isNeeded);
  const live = brokers.map(({ nodeId }) => nodeId);
  const ids = new Set([...live, ...needed.map(({ id }) => id), ...partitions.flatMap((each) => each.replicaNodes)]);
  return [...ids]
    .sort((a, b) => a - b)
    .map((id) => {
      const visit = visits.find((each) => each.id === id);
      const isBehind = partitions.some((each) => each.replicaNodes.includes(id) && !each.isrNodes.includes(id));
      return {
        id,
        host: (visit ?? needed.find((each) => each.id === id))?.host,
        isController: id === controllerId,
        version: visit && versionOf(visit),
        session: visit?.status?.session,
        unready: visit !== undefined && live.includes(id) ? unreadiness(visit, isBehind) : 'it is away',
        problems: visit?.problems ?? [],
      };
    });
}

/** Builds between two releases share a number. */
function versionOf({ status, highestLevel }: Visit): string | undefined {
  const isOtherBuild = status?.version === VERSION && highestLevel !== HIGHEST_FEATURE_LEVEL;
  return isOtherBuild ? `${VERSION} (feature level ${highestLevel})` : status?.version;
}

function unreadiness({ failure, status }: Visit, isBehind: boolean): string | undefined {
  if (failure !== undefined) return 'it does not answer';
  if (status === undefined) return isBehind ? 'its replicas are behind' : undefined;
  return status.ready ? undefined : (status.reason ?? 'it is starting');
}
