/** What `flotilla upgrade` knows of each broker, asked over the Kafka port. Brokers that are too old to say it are judged by what the cluster says of their replicas. */

import { askDoctor, type Problem, problemsOf } from '../client/examine-cluster.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { apiVersionsApi } from '../kafka-protocol/messages/api-versions.ts';
import { metadataApi } from '../kafka-protocol/messages/metadata.ts';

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
  readonly problems: readonly Problem[];
}

interface Status {
  readonly version: string;
  readonly session: number;
  readonly ready: boolean;
  readonly reason?: string;
  readonly brokers: readonly { readonly id: number; readonly host: string; readonly isNeeded: boolean }[];
}

/** Leaves out those that are away and hold nothing. */
export async function viewBrokers(client: KafkaClient): Promise<readonly BrokerView[]> {
  const { brokers, topics, controllerId } = await client.ask({ api: metadataApi, body: { topics: null } });
  const partitions = topics.flatMap((topic) => topic.partitions);
  const known = new Map<number, string | undefined>(
    partitions.flatMap((each) => each.replicaNodes).map((id) => [id, undefined]),
  );
  const live = await Promise.all(
    brokers.map(async ({ nodeId: id, host }): Promise<BrokerView> => {
      const place = { id, host, isController: id === controllerId };
      const status = await askDoctor<Status>(client, id, 'status').catch(() => undefined);
      if (status === undefined) {
        const isBehind = partitions.some((each) => each.replicaNodes.includes(id) && !each.isrNodes.includes(id));
        const unready = (await answers(client, id))
          ? isBehind
            ? 'its replicas are behind'
            : undefined
          : 'it does not answer';
        return { ...place, version: undefined, session: undefined, unready, problems: [] };
      }
      for (const broker of status.brokers) if (broker.isNeeded) known.set(broker.id, broker.host);
      const { version, session, ready, reason } = status;
      const problems = ready ? await problemsOf(client, id).catch(() => []) : [];
      return { ...place, version, session, unready: ready ? undefined : (reason ?? 'it is starting'), problems };
    }),
  );
  const away = [...known].filter(([id]) => live.every((broker) => broker.id !== id));
  return [
    ...live,
    ...away.map(([id, host]) => ({
      id,
      host,
      isController: false,
      version: undefined,
      session: undefined,
      unready: 'it is away',
      problems: [],
    })),
  ].sort((some, other) => some.id - other.id);
}

async function answers(client: KafkaClient, id: number): Promise<boolean> {
  const body = { clientSoftwareName: 'flotilla', clientSoftwareVersion: '1' };
  return client.askBroker(id, { api: apiVersionsApi, body }).then(
    () => true,
    () => false,
  );
}
