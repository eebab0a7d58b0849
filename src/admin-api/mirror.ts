/** A mirror is a client. It tells the controller how far it is, for `flotilla mirror status`, doctor and the metrics. */
import { mirrorApi } from '../kafka-protocol/command-api.ts';
import type { MirrorGroupState } from '../std/mirror-configs.ts';
import { as, defineCommand } from './command.ts';
import { listOf, option } from './options.ts';

/** After this time without a report, nothing is known about a topic's lag. */
export const MIRROR_SILENT_MS = 30_000;

export interface MirrorProblem {
  readonly cause: string;
  readonly remedy: string;
  /** It will not go away by itself. */
  readonly isFinal: boolean;
  /** The records are copied, but their schemas are not. */
  readonly isOfSchemas?: boolean;
}

export interface TopicReport {
  readonly topic: string;
  /** The source's offsets that the topic lacks. Those of a promoted topic are late. Null while the source does not tell. */
  readonly lag: number | null;
  /** The age of the oldest of them. */
  readonly lagMs: number | null;
  /** All offsets that the source has. */
  readonly total: number;
  readonly problem: MirrorProblem | null;
}

export interface GroupReport {
  readonly group: string;
  readonly problem: MirrorProblem | null;
}

export interface MirroredTopic extends TopicReport {
  /** `rejected`: a mirror was asked to copy into it, and cannot. */
  readonly state: 'following' | 'promoted' | 'rejected';
  /** Its bootstrap servers. */
  readonly source: string;
  /** The time since the last report. Without one, since this controller has expected it. */
  readonly silentMs: number;
}

export interface MirroredGroup extends GroupReport {
  readonly state: Exclude<MirrorGroupState, 'none'> | 'rejected';
}

export interface MirrorStatus {
  readonly topics: readonly MirroredTopic[];
  readonly groups: readonly MirroredGroup[];
}

const TEXT_LENGTH_MAX = 1000;
const isText = (value: unknown): boolean => typeof value === 'string' && value.length <= TEXT_LENGTH_MAX;
const isCount = (value: unknown): boolean => value === null || Number.isSafeInteger(value);
const isProblem = (value: MirrorProblem | null | undefined): boolean =>
  value === null || (isText(value?.cause) && isText(value?.remedy) && typeof value?.isFinal === 'boolean');

export function mirrorProblem(cause: string, remedy: string, isFinal: boolean): MirrorProblem {
  return { cause: cause.slice(0, TEXT_LENGTH_MAX), remedy: remedy.slice(0, TEXT_LENGTH_MAX), isFinal };
}

const topicReport = option<TopicReport>('the report of a topic', (value) => {
  const { topic, lag, lagMs, total, problem } = Object(value) as Partial<TopicReport>;
  return isText(topic) && [lag, lagMs, total].every(isCount) && isProblem(problem);
});
const groupReport = option<GroupReport>('the report of a group', (value) => {
  const { group, problem } = Object(value) as Partial<GroupReport>;
  return typeof group === 'string' && isProblem(problem);
});

const COMMON = { api: mirrorApi, at: 'controller' } as const;

export const MIRROR = {
  report: defineCommand({
    ...COMMON,
    name: 'report',
    needs: 'alter',
    isRoutine: true,
    options: { topics: listOf(topicReport), groups: listOf(groupReport) },
    result: as<object>(),
  }),
  status: defineCommand({ ...COMMON, name: 'status', needs: 'describe', options: {}, result: as<MirrorStatus>() }),
};
