import type { MetadataImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { ConsumerGroupTimes } from '../../../broker/config/group-config.ts';
import type { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { Log } from '../../../std/log.ts';
import type { GroupClock } from '../group.ts';
import type { GroupCommand } from '../group-command.ts';
import type { GroupConfig } from '../group-config.ts';

/** What a KIP-848 group needs from its coordinator. */
export interface ConsumerHost extends GroupClock {
  readonly config: GroupConfig;
  readonly log: Log;
  image(): MetadataImage;
  /** Brings {@link image} up to date with the controller. Returns false on timeout. */
  refreshTopics(): Promise<boolean>;
  timesOf(groupId: string): ConsumerGroupTimes;
  newMemberId(prefix: string): string;
  timestampMs(): number;
  /** `done` gets NONE after apply, and is never called synchronously. */
  propose(command: GroupCommand, done: (errorCode: ErrorCode) => void): void;
  /** `done` gets NONE once a quorum has confirmed that this broker is still the coordinator. */
  confirm(done: (errorCode: ErrorCode) => void): void;
  /** The group has stopped running. The coordinator continues from its durable state. */
  ended(groupId: string): void;
}
