/// <reference lib="esnext.disposable" />
/// <reference types="node" />

/** Milliseconds, or a number with a unit, such as `'500ms'` or `'8d'`. */
export type Duration = number | `${number}${'ms' | 's' | 'm' | 'h' | 'd'}`;
export type Configs = Readonly<Record<string, string | number | boolean>>;
/** A string is written as UTF-8. */
export type Data = string | Uint8Array | null;

/** The number of partitions, or all settings. */
export type Topic =
  number | { partitions?: number | undefined; replicas?: number | undefined; configs?: Configs | undefined };

export interface Options {
  /** These topics have leaders when the start resolves. */
  topics?: Readonly<Record<string, Topic>> | undefined;
  /** Broker properties. An unknown name is an error, but Kafka's tuning properties without effect are accepted. */
  properties?: Configs | undefined;
  /** Passwords by user name. Clients must then log in with PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. */
  users?: Readonly<Record<string, string>> | undefined;
  /** The port of broker 1. Default: any free port. */
  port?: number | undefined;
  /** The port of broker 1's schema registry. Default: any free port. */
  schemaRegistryPort?: number | undefined;
  /** Keeps the data in this directory, where the next start finds it. Default: in memory. */
  directory?: string | undefined;
  /**
   * Routes kafkajs as a deployed cluster does, and lets fetches wait as long as clients ask. Rebalances and
   * `disconnect()` can then take five seconds. Default: false.
   */
  productionRouting?: boolean | undefined;
  /** Receives the brokers' log. Default: nothing is logged. */
  log?: ((line: string) => void) | undefined;
}

export interface ClusterOptions extends Options {
  /** The number of brokers. Their ids start at 1. Default: 3. */
  brokers?: number | undefined;
}

export interface Wait {
  /** Default: 4 s, so that a wait can explain its failure before the test runner gives up. */
  timeout?: Duration | undefined;
  signal?: AbortSignal | undefined;
}

export interface Read<V, K = string, H = string> {
  /** Decodes each value that is not null. Default: UTF-8. */
  decode?: ((bytes: Buffer) => V | PromiseLike<V>) | undefined;
  /** Decodes each key that is not null. Default: UTF-8. */
  decodeKey?: ((bytes: Buffer) => K | PromiseLike<K>) | undefined;
  /** Decodes the value of each header. Default: UTF-8. */
  decodeHeader?: ((bytes: Buffer) => H | PromiseLike<H>) | undefined;
  /** Includes the records of open and aborted transactions. */
  uncommitted?: boolean | undefined;
}

export interface NewRecord {
  key?: Data | undefined;
  value: Data;
  headers?: Readonly<Record<string, Data>> | undefined;
  /** Default: the partition that Java and kafkajs choose for the key. */
  partition?: number | undefined;
  timestamp?: number | undefined;
  /** This is ignored, so that the result of `records()` can be written again. */
  offset?: number | undefined;
}

export interface StoredRecord<V = string, K = string, H = string> {
  partition: number;
  offset: number;
  timestamp: number;
  key: K | null;
  value: V | null;
  /** A repeated header has its last value, and a null value counts as empty. */
  headers: Record<string, H>;
}

export interface Fault extends AsyncDisposable {
  /** How often the fault has taken effect so far. */
  readonly hits: number;
  /** Resolves when the cluster has recovered from the fault. */
  end(): Promise<void>;
}

export interface Match {
  api: 'Produce' | 'Fetch' | 'OffsetCommit' | 'EndTxn';
  topic?: string | undefined;
  /** How many requests are hit. `Infinity` lasts until `end()`. Default: 1. */
  times?: number | undefined;
}

/** The name of any of Kafka's errors, as Kafka or kafkajs spells it. The common ones are listed for completion. */
export type ErrorName =
  | 'COORDINATOR_LOAD_IN_PROGRESS'
  | 'COORDINATOR_NOT_AVAILABLE'
  | 'ILLEGAL_GENERATION'
  | 'INVALID_PRODUCER_EPOCH'
  | 'KAFKA_STORAGE_ERROR'
  | 'MESSAGE_TOO_LARGE'
  | 'NOT_COORDINATOR'
  | 'NOT_ENOUGH_REPLICAS'
  | 'NOT_LEADER_OR_FOLLOWER'
  | 'OFFSET_OUT_OF_RANGE'
  | 'PRODUCER_FENCED'
  | 'REBALANCE_IN_PROGRESS'
  | 'REQUEST_TIMED_OUT'
  | 'TOPIC_AUTHORIZATION_FAILED'
  | 'UNKNOWN_MEMBER_ID'
  | 'UNKNOWN_TOPIC_OR_PARTITION'
  | (string & {});

export interface Cluster extends AsyncDisposable {
  /** The addresses, in the order of the broker ids: `new Kafka({ brokers })`. */
  readonly brokers: string[];
  /** The addresses, separated by commas. */
  readonly bootstrapServers: string;
  /** The URL of the schema registry at broker 1: `new SchemaRegistry({ host })`. Empty with `schema.registry.url`. */
  readonly schemaRegistry: string;
  /** Its URLs at all brokers, in the order of their ids. */
  readonly schemaRegistries: string[];

  /** Resolves when all partitions have leaders. */
  createTopic(name: string, topic?: Topic): Promise<void>;
  /** Resolves when all records are acknowledged. */
  produce(topic: string, records: readonly NewRecord[]): Promise<void>;
  /** All records of a topic, ordered by partition and then by offset. */
  records<V = string, K = string, H = string>(topic: string, options?: Read<V, K, H>): Promise<StoredRecord<V, K, H>[]>;
  /** Waits until the topic has at least `count` records, and returns all that it has. */
  waitForRecords<V = string, K = string, H = string>(
    topic: string,
    count: number,
    options?: Read<V, K, H> & Wait,
  ): Promise<StoredRecord<V, K, H>[]>;
  /** Waits until the group is stable and each member has fetched, so that it receives the next record. */
  waitForGroup(group: string, options?: { members?: number | undefined } & Wait): Promise<void>;
  /**
   * Waits until the group has committed all but at most `lag` records. Skipped records count as lag. Default: 0.
   * In a share group, a record counts until it is accepted or dead. A delayed job counts once it is due.
   */
  waitForLag(group: string, lag?: number, options?: Wait): Promise<void>;
  /** The id of the broker that leads a partition. Default: partition 0. */
  leader(topic: string, partition?: number): Promise<number>;
  /** The id of the broker that coordinates a group. */
  coordinator(group: string): Promise<number>;

  /** Like kill -9. Resolves when other brokers lead its partitions, or cannot for lack of a majority. */
  kill(broker: number): Promise<void>;
  /** Starts a broker on its port and disk, after a graceful stop if it is running. Resolves when it is in sync. */
  restart(broker: number): Promise<void>;
  /** Like SIGSTOP: connections stay open, and nothing is answered. */
  pause(broker: number): Promise<Fault>;
  /** Cuts the links between the sides. Brokers that are not named form one more side. Clients still reach all. */
  partition(...sides: readonly (readonly number[])[]): Promise<Fault>;
  /** Each flush of the broker's disk takes this long. */
  slowDisk(broker: number, flush: Duration): Promise<Fault>;
  /** The broker's disk has no space for records. */
  fullDisk(broker: number): Promise<Fault>;
  /** Matching requests get this error, and are not executed. */
  fail(match: Match, error: ErrorName): Promise<Fault>;
  /** Matching requests succeed, but their connection closes before the response. */
  loseAnswer(match: Match): Promise<Fault>;
  /** Starts a rebalance. Members learn of it with their next heartbeat. */
  rebalance(group: string): Promise<void>;
  /** Removes all members, or those with this client id, as if their sessions had timed out. */
  expireSession(group: string, clientId?: string): Promise<void>;
  /**
   * Makes everything that is stored older, and shortens backoffs and the delays of stored jobs.
   * Resolves when retention, compaction and expiry have run.
   */
  advanceTime(by: Duration): Promise<void>;
  /** Starts the web console, and returns its URL. */
  openConsole(): Promise<string>;
  /** May be called twice. Rejects if a broker has failed by itself. */
  stop(): Promise<void>;
}

/** Starts one broker inside this process. */
export declare function startBroker(options?: Options): Promise<Cluster>;
/** Starts three brokers inside this process, or as many as `options.brokers` says. */
export declare function startCluster(options?: ClusterOptions): Promise<Cluster>;
