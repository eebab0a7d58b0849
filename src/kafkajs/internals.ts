/** The private parts of kafkajs that the repairs rely on. kafkajs publishes no types for them. */
import type { Socket } from 'node:net';
import type * as kafkajs from 'kafkajs';

/** The modules of one copy of kafkajs, by their paths in its `src` folder. An application may have several copies. */
export interface Modules {
  readonly errors: Errors;
  readonly 'consumer/runner': { readonly prototype: object };
  readonly 'producer/messageProducer': (parts: object) => Pick<kafkajs.Producer, 'sendBatch'>;
  readonly 'producer/partitioners': typeof kafkajs.Partitioners;
  readonly 'protocol/encoder': new (sizeBytes: number) => Encoder;
  readonly 'protocol/error': { createErrorFromCode(code: number): KafkajsError };
  readonly 'protocol/message/compression': { lookupCodec(type: number): Codec | null };
  readonly 'retry/defaults': RetrySettings;
  readonly 'retry/defaults.test': RetrySettings;
}

export type Load = <Path extends keyof Modules>(path: Path) => Modules[Path];

export type RetrySettings = Required<Omit<kafkajs.RetryOptions, 'restartOnFailure'>>;

export interface KafkajsError extends Error {
  readonly retriable?: boolean;
  /** The name of a protocol error. */
  readonly type?: string;
  readonly code?: number | string;
}

export type Errors = Record<
  'KafkaJSError' | 'KafkaJSConnectionError' | 'KafkaJSNonRetriableError' | 'KafkaJSNumberOfRetriesExceeded',
  new (
    reason: string | Error,
    details?: object,
  ) => KafkajsError
>;

export interface Encoder {
  readonly buffer: Buffer;
}

export interface Codec {
  compress(encoder: Encoder): Promise<Buffer>;
}

export interface RequestQueue {
  readonly pending: readonly unknown[];
  readonly requestTimeout: number;
  maxInFlightRequests: number | null;
  scheduleCheckPendingRequests(): void;
  fulfillRequest(response: object): void;
  createSocketRequest(request: object): { readonly requestTimeout: number; timeoutRequest(): void };
}

export interface Connection {
  readonly socket?: Socket;
  readonly requestQueue: RequestQueue;
  rejectRequests(error: Error): void;
}

export interface ConnectionPool {
  readonly host: string;
  readonly port: number;
  readonly pool: readonly Connection[];
  isConnected(): boolean;
  send(exchange: { request: object; response: object; requestTimeout: number | undefined }): Promise<unknown>;
}

export interface Broker {
  readonly connectionPool: ConnectionPool;
  readonly allowAutoTopicCreation: boolean;
  readonly versions: kafkajs.ApiVersions;
  connect(): Promise<void>;
  disconnect(): Promise<void>;
  findGroupCoordinator(request: object): Promise<{ coordinator: { nodeId: number; host: string; port: number } }>;
  addOffsetsToTxn(request: object): Promise<unknown>;
  endTxn(request: object): Promise<unknown>;
}

/** Each producer and each consumer has its own. */
export interface Cluster {
  /** Not a part of kafkajs: the `retry` option of the client, which applies to reconnecting. */
  readonly clientRetry?: kafkajs.RetryOptions | undefined;
  readonly rootLogger: kafkajs.Logger;
  /** Without an address, `build` takes the next seed. */
  readonly connectionPoolBuilder: { build(address?: { host: string; port: number }): Promise<ConnectionPool> };
  readonly brokerPool: {
    readonly seedBroker: Broker | undefined;
    readonly metadataMaxAge: number;
    createBroker(parts: { connectionPool: ConnectionPool; logger: kafkajs.Logger }): Broker;
  };
  connect(): Promise<void>;
  disconnect(): Promise<void>;
  markOffsetAsCommitted(offset: kafkajs.TopicPartitionOffset & { groupId: string }): void;
}

/** The application's options, in which `retry` includes the client's. */
export type Parts<Config> = Config & { readonly cluster: Cluster };
