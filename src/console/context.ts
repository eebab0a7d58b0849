import type { KafkaClient } from '../client/kafka-client.ts';
import type { Timers } from '../std/environment.ts';
import type { ClusterWatch } from './watch/cluster-watch.ts';

export interface Settings {
  /** The cluster's display name. */
  readonly name: string;
  /** For the commands that pages show. */
  readonly bootstrapServer: string;
  readonly isReadOnly: boolean;
}

/** One user's view of the cluster. Nothing is shared between users, so only the brokers enforce permissions. */
export interface Access {
  /** Undefined without SASL. */
  readonly user: string | undefined;
  readonly client: KafkaClient;
  readonly watch: ClusterWatch;
}

/** The context of one HTTP request. */
export interface Context extends Access {
  readonly settings: Settings;
  readonly timers: Timers;
  /** Aborted when the browser disconnects or the session ends. */
  readonly signal: AbortSignal;
}
