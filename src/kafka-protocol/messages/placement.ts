/** Placement (key 10003): what `flotilla cluster` asks about where partitions are kept. */
import { defineCommandApi } from '../command-api.ts';

export const placementApi = defineCommandApi(10_003, 'Placement');

/** The result of each of its commands. */
export interface PlacementStatus {
  readonly isMoving: boolean;
  readonly moving: number;
  /** Partitions on leaving brokers that no other broker can take. */
  readonly stuck: number;
  readonly brokers: readonly BrokerPlacement[];
}

export interface BrokerPlacement {
  readonly broker: number;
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
