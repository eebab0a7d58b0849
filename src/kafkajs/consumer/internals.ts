/** The private parts of kafkajs's consumer that the repairs rely on. */
import type { Batch, EachBatchHandler, TopicPartitionOffset } from 'kafkajs';
import type { Broker, Cluster, Connection, KafkajsError } from '../internals.ts';

export interface PartitionOffset {
  /** Automatic commits have it as a string. */
  readonly partition: number | string;
}

export interface Offsets {
  readonly topics: readonly { readonly topic: string; readonly partitions: readonly PartitionOffset[] }[];
}

export type GroupApi = 'joinGroup' | 'syncGroup' | 'heartbeat' | 'leaveGroup' | 'offsetFetch' | 'offsetCommit';

export interface GroupBroker extends Broker, Record<GroupApi, (request: object) => Promise<unknown>> {
  isConnected(): boolean;
}

export type ConsumerCluster = Cluster & {
  readonly brokerPool: {
    readonly brokers: Readonly<Record<string, Broker>>;
    readonly metadata: { readonly clusterId?: string | null } | null;
    metadataExpireAt: number | null;
    findBroker(broker: { nodeId: string }): Promise<GroupBroker>;
  };
  getNodeIds(): string[];
  refreshMetadata(): Promise<void>;
  removeBroker(address: { host: string; port: number }): void;
  findGroupCoordinator(group: { groupId: string }): Promise<GroupBroker>;
  fetchTopicsOffset(topics: readonly { topic: string; fromBeginning?: boolean }[]): Promise<Offsets['topics']>;
};

/** Each join creates a new one. */
export interface OffsetManager {
  readonly coordinator: GroupBroker;
  readonly memberId: string;
  readonly generationId: number;
  readonly memberAssignment: Readonly<Record<string, readonly number[]>>;
  readonly resolvedOffsets: Readonly<Record<string, Readonly<Record<number, unknown>>>>;
  clearAllOffsets(): void;
  resolveOffset(handled: TopicPartitionOffset): void;
}

export interface ConsumerGroup {
  readonly groupId: string;
  readonly offsetManager: OffsetManager;
  /** Null once it has left. */
  memberId: string | null;
  cluster: ConsumerCluster;
  maxWaitTime: number;
  /** The time of the last heartbeat. */
  lastRequest: number;
  joinAndSync(): Promise<void>;
  heartbeat(options: { interval: number }): Promise<void>;
  fetch(nodeId: string): Promise<Batch[]>;
  /** Each fetch starts with this. It applies the seeks of its partitions, and finds every missing position. */
  seekOffsets(partitions: object): Promise<void>;
  recoverFromFetch(error: KafkajsError): Promise<void>;
  uncommittedOffsets(): Offsets;
  commitOffsets(offsets?: Offsets): Promise<void>;
}

/** Each `run()` and each restart creates a new runner with a new group. It has a fetcher for each broker. */
export interface Runner {
  readonly consumerGroup: ConsumerGroup;
  readonly running: boolean;
  /** During a stop, this stays true until the handlers have ended. */
  readonly consuming: boolean;
  readonly autoCommit: boolean;
  readonly heartbeatInterval: number;
  eachBatch: EachBatchHandler | null;
  /** `start` runs the fetchers until they are stopped, or until one fails. */
  readonly fetchManager: { start(): Promise<void>; stop(): Promise<void> };
  start(): Promise<void>;
  stop(): Promise<void>;
  heartbeat(): Promise<void>;
  onCrash(error: KafkajsError): Promise<void>;
  fetch(nodeId: string): Promise<Batch[]>;
  autoCommitOffsets(): Promise<void> | undefined;
  handleBatch(batch: Batch): Promise<void>;
  commitOffsets(offsets: Offsets): Promise<void> | undefined;
}

export interface ConsumerConnection extends Connection {
  isConnected(): boolean;
  connect(): Promise<unknown>;
  disconnect(): Promise<unknown>;
  authenticate(): Promise<void>;
  send(exchange: { readonly request: { readonly apiName: string } }): Promise<unknown>;
}
