/** Queries each broker directly, without retries, for its status and findings. */

import type { AdminCommand } from '../../admin-api/command.ts';
import type { BrokerStatus } from '../../admin-api/doctor.ts';
import { DOCTOR } from '../../admin-api/doctor.ts';
import type { Finding } from '../../admin-api/finding.ts';
import type { OptionShape } from '../../admin-api/options.ts';
import { apiVersionsApi } from '../../kafka-protocol/messages/api-versions.ts';
import { commandRequest, commandResult } from '../admin/run-command.ts';
import { isConnectionRefused, TIMED_OUT } from '../connection.ts';
import { featureLevelsIn, isFlotilla, SOFTWARE } from '../feature-level.ts';
import { type Endpoint, isFinalError, type KafkaClient, type Metadata } from '../kafka-client.ts';

export interface Visit extends Endpoint {
  readonly id: number;
  /** Why there was no response. */
  readonly failure?: string;
  /** `down`: nothing listens on its port. `frozen`: the port accepts connections, but nothing responds. */
  readonly outage?: 'down' | 'frozen' | undefined;
  readonly highestLevel?: number;
  /** Absent if the broker did not respond or is not {@link isFlotilla}. */
  readonly status?: BrokerStatus;
  readonly problems: readonly Finding[];
}

/** Visits the `listed` brokers, then the registered ones that are not listed. */
export async function visitBrokers(client: KafkaClient, listed: Metadata['brokers']): Promise<readonly Visit[]> {
  const visits = await Promise.all(listed.map(({ nodeId, host, port }) => visitBroker(client, nodeId, { host, port })));
  const registered = visits.find(({ status }) => status !== undefined)?.status?.brokers ?? [];
  // Only a broker's first listener is registered, and credentials for another listener must not be sent to it.
  const isOwnListener = registered.some((each) =>
    listed.some(({ host, port }) => host === each.host && port === each.port),
  );
  const missed = isOwnListener ? registered.filter(({ id }) => listed.every(({ nodeId }) => nodeId !== id)) : [];
  visits.push(...(await Promise.all(missed.map(({ id, host, port }) => visitBroker(client, id, { host, port })))));
  return visits.sort((some, other) => some.id - other.id);
}

export async function visitBroker(client: KafkaClient, id: number, endpoint: Endpoint): Promise<Visit> {
  const silent = { id, ...endpoint, problems: [] };
  const ask = async <Result extends object>(command: AdminCommand<OptionShape, Result>): Promise<Result> =>
    commandResult(command, await client.askOnce(endpoint, commandRequest(command, {}), client.timeoutMs));
  try {
    const versions = await client.askOnce(endpoint, { api: apiVersionsApi, body: SOFTWARE }, client.timeoutMs);
    const highestLevel = featureLevelsIn(versions).highest;
    if (!isFlotilla(versions)) return { ...silent, highestLevel };
    const status = await ask(DOCTOR.status);
    if (status.nodeId !== id) return { ...silent, failure: `Broker ${status.nodeId} responds at its address` };
    const { problems } = await ask(DOCTOR.problems);
    return { ...silent, highestLevel, status, problems };
  } catch (error) {
    if (isFinalError(error)) throw error;
    const outage = error === TIMED_OUT ? 'frozen' : isConnectionRefused(error) ? 'down' : undefined;
    return { ...silent, failure: (error as Error).message, outage };
  }
}
