import type { KafkaClient } from '../client/kafka-client.ts';
import type { Timers } from '../std/environment.ts';
import type { ClusterWatch } from './watch/cluster-watch.ts';

export interface Settings {
  /** What the pages call the cluster. */
  readonly name: string;
  /** For the commands that pages show. */
  readonly bootstrapServer: string;
  readonly isReadOnly: boolean;
}

/** The cluster as one user may see it. Nothing in it is shared between users, so brokers alone decide on rights. */
export interface Access {
  /** Undefined: the cluster has no login. */
  readonly user: string | undefined;
  readonly client: KafkaClient;
  readonly watch: ClusterWatch;
}

/** What the answer to a request is made with. */
export interface Context extends Access {
  readonly settings: Settings;
  readonly timers: Timers;
  /** The browser has left, or its session has ended. */
  readonly signal: AbortSignal;
}
