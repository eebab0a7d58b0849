/** What the caller's thread and the brokers' thread tell each other. */

import type { LogRecord } from '../kafka-protocol/records.ts';
import type { Cluster } from './testing.d.cts';

export type Method =
  Exclude<keyof Cluster, 'brokers' | 'bootstrapServers' | 'schemaRegistry' | 'schemaRegistries' | symbol> | 'endFault';

export interface Call {
  readonly cluster: number;
  readonly method: Method | 'startBroker' | 'startCluster';
  /** The arguments by name, not yet checked. */
  readonly input: object;
}

export type ToBrokers = (({ readonly kind: 'call' } & Call) | { readonly kind: 'cancel' }) & { readonly id: number };

export type ToCaller =
  | { readonly kind: 'resolved'; readonly id: number; readonly result: unknown }
  | { readonly kind: 'rejected'; readonly id: number; readonly message: string }
  | { readonly kind: 'log'; readonly cluster: number; readonly line: string }
  /** No cluster has run for a while. */
  | { readonly kind: 'idle' };

export interface Addresses {
  readonly brokers: readonly string[];
  readonly registries: readonly string[];
}

export interface FaultHandle {
  readonly fault: number;
  /** One counter in shared memory, so that the caller reads it without a call. */
  readonly hits: Int32Array;
}

export interface PartitionRecord extends LogRecord {
  readonly partition: number;
}
