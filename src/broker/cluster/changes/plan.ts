import type { Membership } from '../../../raft/core/types.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { Random } from '../../../std/environment.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Limit } from '../../limits/limit.ts';
import type { Right } from '../../security/rights.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import type { MetadataAmounts } from '../metadata/metadata-usage.ts';
import type { PlacementBroker } from '../placement/placement.ts';
import type { ApplyResult } from './applied.ts';

/** The controller's input for turning a change into a command. */
export interface PlanContext {
  /** Always current, because changes run one at a time. */
  readonly state: MetadataState;
  /** Registered brokers with a live session. */
  readonly liveBrokers: readonly PlacementBroker[];
  /** The metadata group's members, used to recognize initial voters when they register. */
  readonly membership: Membership;
  readonly random: Random;
  /** The highest feature level that the broker supports. Undefined if it is not connected. */
  highestLevelOf(broker: BrokerId): number | undefined;
  readonly defaults: {
    readonly partitionCount: number;
    readonly replicationFactor: number;
    readonly fileValues: BrokerConfig['fileValues'];
  };
  readonly limits: MetadataAmounts;
  /** Called when a limit rejects a part of the change. */
  readonly onLimit?: ((limit: Limit) => void) | undefined;
  /** delete.topic.enable */
  readonly allowsTopicDeletion: boolean;
  /** The Iceberg export is configured. */
  readonly hasLake: boolean;
  /** remote.storage.url is set. */
  readonly hasBucket: boolean;
  /** Checks the client's permission against the newest ACLs. A broker's own changes are always allowed. */
  isAllowed(right: Right, name?: string): boolean;
  /** restore.expected */
  readonly isRestoreExpected: boolean;
  /** An earlier attempt may have taken effect, which then counts as success. */
  readonly isRepeat: boolean;
}

export interface Plan<Command, Result> {
  /** Undefined: nothing to write. */
  readonly command: Command | undefined;
  /** Builds the response. `applied` is undefined if there was no command. */
  finish(applied: ApplyResult | undefined): Result;
}
