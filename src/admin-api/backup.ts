/** The commands of `flotilla backup`. */

import { backupApi } from '../kafka-protocol/command-api.ts';
import { as, defineCommand } from './command.ts';
import { integer, optional, text } from './options.ts';

const READS = { api: backupApi, at: 'controller', needs: 'describe', options: {} } as const;
const ALTERS = { ...READS, needs: 'alter' } as const;

export const BACKUP = {
  status: defineCommand({ ...READS, name: 'status', result: as<BackupStatus>() }),
  /** Until `isDone`, the client sends `broker` and `wanted` of the last result again. */
  now: defineCommand({
    ...ALTERS,
    name: 'now',
    options: { broker: optional(integer), wanted: optional(integer) },
    result: as<WantedPoint>(),
  }),
  /** Without `next` it compares names and sizes. With it, it reads objects from that position on. */
  verify: defineCommand({
    ...READS,
    name: 'verify',
    isLong: true,
    options: { number: optional(integer), next: optional(integer) },
    result: as<VerifiedPoint>(),
  }),
  topics: defineCommand({ ...READS, name: 'topics', result: as<TopicsOfPoint>() }),
  /** `after` is the `next` of the previous page. */
  deletedTopics: defineCommand({
    ...READS,
    name: 'deletedTopics',
    options: { after: optional(text) },
    result: as<DeletedTopicsPage>(),
  }),
  reopen: defineCommand({ ...ALTERS, name: 'reopen', result: as<{ readonly sinceMs: number | undefined }>() }),
};

type InPartitions<Facts = unknown> = readonly ({ readonly topic: string; readonly partition: number } & Facts)[];

interface PointTime {
  readonly number: number;
  readonly startedMs: number;
}

export interface PointFacts extends PointTime {
  /** The recovery point is consistent. */
  readonly isEven: boolean;
  readonly partitions: number;
  readonly objects: number;
  readonly bytes: number;
}

export interface BackupStatus {
  readonly address: string;
  readonly recoveryPointAgeMs: number | undefined;
  readonly point: PointFacts | undefined;
  readonly oldest: PointTime | undefined;
  readonly behind: InPartitions<{ readonly completeUntilMs: number; readonly reason: string }>;
  /** Older records that are not uploaded yet. `bytes` is an estimate. */
  readonly incomplete: InPartitions<{ readonly from: number; readonly to: number; readonly bytes: number }>;
  /** Partitions that lost their majority for good. */
  readonly lost: InPartitions;
  /** The number of partitions whose older records are being uploaded. */
  readonly uploading: number | undefined;
  readonly problem: { readonly message: string; readonly sinceMs: number } | undefined;
  readonly takenOverBy: { readonly number: number; readonly clusterId: string; readonly sinceMs: number } | undefined;
  readonly takenOver: readonly { readonly clusterId: string; readonly reason: string }[];
}

export interface WantedPoint extends BackupStatus {
  readonly broker: number;
  readonly wanted: number;
  readonly isDone: boolean;
}

export interface VerifiedPoint extends PointFacts {
  readonly flaws: InPartitions<{
    readonly from?: number;
    readonly to?: number;
    readonly key: string;
    readonly problem: string;
  }>;
  /** Lists that have lost one of their two copies. A restore does not need it. */
  readonly lostCopies?: VerifiedPoint['flaws'];
  readonly next?: number | undefined;
  readonly readBytes?: number;
}

export interface BackedUpTopic {
  readonly name: string;
  readonly topicId: string;
  readonly partitions: number;
  readonly bytes: number;
}

export interface TopicsOfPoint extends PointTime {
  readonly topics: readonly BackedUpTopic[];
}

export interface DeletedTopic extends BackedUpTopic {
  /** The last recovery point that has the topic, and its time. */
  readonly point: number;
  readonly startedMs: number;
  /** Partitions that lack records, because the topic was deleted before they were uploaded. */
  readonly incomplete: number;
}

export type RestorableTopic = DeletedTopic & { readonly isNameTaken: boolean };

export interface DeletedTopicsPage {
  readonly topics: readonly RestorableTopic[];
  readonly next?: string;
}
