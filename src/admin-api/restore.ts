/** The commands of `flotilla restore`. Each `check` is the dry run of its `start`. */

import { restoreApi } from '../kafka-protocol/command-api.ts';
import { as, defineCommand } from './command.ts';
import type { OptionsOf } from './options.ts';
import { flag, integer, option, optional, text } from './options.ts';

const READS = { api: restoreApi, at: 'controller', isLong: true, needs: 'describe' } as const;
const ALTERS = { ...READS, needs: 'alter' } as const;
const POINT = {
  clusterId: optional(text),
  asOfMs: optional(option<number>('a time in milliseconds', Number.isFinite)),
  point: optional(integer),
  replicationFactor: optional(integer),
  skipDamaged: flag,
  assumeCommitted: flag,
};
/** `takesOver`: the cluster that wrote the backup is gone for good. */
const CLUSTER = { ...POINT, from: text, takesOver: flag };
/** By default the topic keeps its name, and comes from this cluster's own backup. */
const TOPIC = {
  ...POINT,
  topic: text,
  as: optional(text),
  from: optional(text),
  omitsGroups: flag,
  skipSchemas: flag,
};

export type ClusterRestoreRequest = OptionsOf<typeof CLUSTER>;
export type TopicRestoreRequest = OptionsOf<typeof TOPIC>;

export const RESTORE = {
  check: defineCommand({ ...ALTERS, name: 'check', options: CLUSTER, result: as<FoundCluster>() }),
  start: defineCommand({ ...ALTERS, name: 'start', options: CLUSTER, result: as<FoundCluster>() }),
  status: defineCommand({ ...READS, name: 'status', options: {}, result: as<ClusterRestoreStatus>() }),
  takeOver: defineCommand({
    ...ALTERS,
    name: 'takeOver',
    options: { insteadOf: optional(text) },
    result: as<TakeOverResult>(),
  }),
  checkTopic: defineCommand({ ...ALTERS, name: 'checkTopic', options: TOPIC, result: as<FoundTopic>() }),
  startTopic: defineCommand({ ...ALTERS, name: 'startTopic', options: TOPIC, result: as<FoundTopic>() }),
  topicStatus: defineCommand({ ...READS, name: 'topicStatus', options: { topic: text }, result: as<RestoreStatus>() }),
  /** Confirms, and optionally skips, the damage that has stalled the restore of the cluster or of `topic`. */
  damage: defineCommand({
    ...ALTERS,
    name: 'damage',
    options: { topic: optional(text), skipDamaged: flag },
    result: as<FoundDamage>(),
  }),
  topicGroups: defineCommand({
    ...ALTERS,
    name: 'topicGroups',
    options: { topic: text, next: optional(integer) },
    result: as<GroupPositionsPart>(),
  }),
};

interface Source {
  readonly clusterId: string;
  readonly point: number;
  readonly startedMs: number;
}

/** `isRepeat`: an earlier command began this restore. */
type Found<Details> = Source & {
  readonly isDone: true;
  /** Whether retention waits for a confirmation after this restore. */
  readonly isRetentionPaused: boolean;
} & ({ readonly isRepeat: true } | Details);

interface Content {
  readonly isRepeat?: false;
  readonly partitions: number;
  readonly bytes: number;
  /** Partitions whose first records were not uploaded yet. */
  readonly incomplete: number;
  readonly holes: readonly NamedHole[];
}

interface ClusterContent extends Content {
  /** The recovery point is consistent. */
  readonly isEven: boolean;
  readonly topics: number;
  readonly ownUsers: readonly string[];
  readonly passedOver: PartialPoint | undefined;
}

interface TopicContent extends Content {
  readonly isInBackup: boolean;
  /** Partitions that lack the last records before the recovery point. */
  readonly behind: number;
  /** The cluster has transactions, and the point lacks records of the topic or of their coordinators. */
  readonly mayTearTransactions: boolean;
  /** An earlier point that is consistent for the topic, if this one is partial. */
  readonly consistentPoint?: Omit<Source, 'clusterId'> | undefined;
  readonly configsLeftOut: readonly { readonly name: string; readonly reason: string }[];
  readonly configsAdded: readonly { readonly name: string; readonly value: string }[];
  readonly schemas?: RestoredSchemas;
  /** Absent in a dry run, with `omitsGroups`, and below feature level 18. */
  readonly groups?: CopiedGroups | undefined;
}

export interface RestoredSchemas {
  /** The subjects that get versions from the backup. */
  readonly subjects: readonly string[];
  /** The schemas that the topic's records may use, but that are not restored. */
  readonly leftOut: readonly { readonly id: number; readonly reason: string }[];
}

export type FoundCluster = Found<ClusterContent>;
export type FoundTopic = Found<TopicContent> & { readonly topic: string };
export type PartialPoint = Omit<Source, 'clusterId'> & { readonly partialTopics: readonly string[] };

/** What a restore leaves out, because it is missing or corrupt in the backup. */
export interface NamedHole {
  readonly topic: string;
  readonly partition: number;
  /** The offsets that are not restored; `to` is exclusive. They are equal if only the state is lost. */
  readonly from: number;
  readonly to: number;
  /** A coordinator's partition has nothing but its state, such as the offsets of its groups. */
  readonly isStateLost: boolean;
  readonly problem: string;
  readonly unknownOutcomes?: readonly UnknownOutcome[] | undefined;
}

/** Offsets with transactional records whose outcome was lost with the partition's state. `to` is exclusive. */
export interface UnknownOutcome {
  readonly from: number;
  readonly to: number;
  readonly restoredAs: 'committed' | 'aborted';
}

export interface RestoreStatus {
  readonly isComplete: boolean;
  /** Every partition has a leader. A broker that is offline gets its replicas when it returns. */
  readonly isServing?: boolean;
  readonly brokers: readonly ({ readonly broker: number } & Left)[];
}

export type ClusterRestoreStatus = { readonly isBegun: false } | ({ readonly isBegun: true } & RestoreStatus & Source);

export interface TakeOverResult {
  readonly clusterId: string;
  readonly address: string;
  readonly sinceMs: number;
}

export interface Left {
  /** Replicas here that lack something; undefined while this broker does not know all of them. */
  readonly replicas?: number;
  /** Those of them that serve already, and read from the backup what they lack. */
  readonly copying?: number;
  readonly problem?: string | undefined;
  readonly stalled?: readonly StalledReplica[] | undefined;
}

/** A replica that needs a missing or corrupt object of the backup. */
export interface StalledReplica {
  readonly topicId: string;
  readonly partition: number;
  /** The log start. */
  readonly from: number;
  /** The offset after the damaged records. Undefined if the partition's state is damaged. */
  readonly to: number | undefined;
  readonly problem: string;
}

export interface FoundDamage {
  readonly isDone: true;
  readonly skipped: readonly NamedHole[];
  readonly remaining: readonly NamedHole[];
}

export interface GroupPositions {
  readonly group: string;
  readonly offsets: readonly {
    readonly partition: number;
    readonly offset: number;
    readonly leaderEpoch: number;
    readonly metadata: string;
  }[];
}

export interface CopiedGroups {
  readonly copied: number;
  /** Below feature level 18, the groups that were skipped because they have members. */
  readonly running: readonly string[];
  readonly problems: readonly string[];
}

export interface GroupPositionsPart {
  readonly groups: readonly GroupPositions[];
  /** Where the next answer begins; undefined: these were the last. */
  readonly next: number | undefined;
}
