/** The commands of `flotilla cluster` that decide which brokers hold partitions. */

import { placementApi } from '../kafka-protocol/command-api.ts';
import { as, defineCommand } from './command.ts';
import { integer, text } from './options.ts';

const COMMON = { api: placementApi, at: 'controller', result: as<PlacementStatus>() } as const;

export const PLACEMENT = {
  status: defineCommand({ ...COMMON, name: 'status', needs: 'describe', options: {} }),
  drain: defineCommand({ ...COMMON, name: 'drain', needs: 'alter', options: { broker: integer } }),
  undrain: defineCommand({ ...COMMON, name: 'undrain', needs: 'alter', options: { broker: integer } }),
  drainHost: defineCommand({ ...COMMON, name: 'drain-host', needs: 'alter', options: { host: text } }),
  undrainHost: defineCommand({ ...COMMON, name: 'undrain-host', needs: 'alter', options: { host: text } }),
  rebalance: defineCommand({ ...COMMON, name: 'rebalance', needs: 'alter', options: {} }),
};

export interface PlacementStatus {
  readonly isMoving: boolean;
  readonly moving: number;
  /** Partitions on leaving brokers that no other broker can take. */
  readonly stuck: number;
  readonly brokers: readonly BrokerPlacement[];
}

export interface BrokerPlacement {
  readonly broker: number;
  /** broker.host, if it has registered one. */
  readonly brokerHost?: string | undefined;
  readonly state: 'active' | 'busy' | 'leaving';
  readonly isLive: boolean;
  /** Once the moves under way are done. */
  readonly replicas: number;
  readonly leaders: number;
  /** Partitions that need it now, those that are moving away included. */
  readonly held: number;
  readonly stuck: number;
  readonly leaderless: number;
  /** On the metadata. */
  readonly votes: boolean;
  readonly keepsVote: boolean;
}
