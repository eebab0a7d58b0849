/** A cluster to measure: Flotilla or another system. */
import type { Endpoint } from '../../test/support/clients/raw-client.ts';

export interface System {
  readonly name: string;
  readonly endpoints: readonly Endpoint[];
  /** By broker number, from 1. Empty if the processes are not visible. */
  pids(): ReadonlyMap<number, number>;
  /** False for an existing cluster, which is never started or killed. */
  readonly managed: boolean;
  /** Where the brokers keep their files; undefined if that is not known. */
  readonly dataDirectory: string | undefined;
  /** One broker's Prometheus metrics, if the system has any. */
  metrics(broker: number): Promise<string | undefined>;
  /** Keeps existing data, and resolves with the startup time in ms. Only the first start may add properties. */
  start(properties?: readonly string[]): Promise<number>;
  /** Restarts a killed broker without waiting for it. */
  revive(broker: number): Promise<void>;
  stop(): Promise<void>;
  /** Kills all brokers and deletes their data. */
  wipe(): Promise<void>;
}

/** Makes systems of one kind. They may run side by side if they differ in `slot`. */
export interface SystemKind {
  readonly name: string;
  readonly managed: boolean;
  create(options: { readonly nodes: number; readonly slot: number }): System;
}
