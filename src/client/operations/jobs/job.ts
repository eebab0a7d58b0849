/** One job of a share group, as the command line and the console show it. */
import type { LeaderJobState, ListedState } from '../../../kafka-protocol/jobs-api.ts';
import type { TopicPartition } from '../../topic-partition.ts';

export interface Place extends TopicPartition {
  readonly offset: number;
}

export const STATES_WITH_LISTS = ['running', 'retrying', 'scheduled', 'dead'] as const satisfies readonly (
  | ListedState
  | 'dead'
)[];
export type StateWithList = (typeof STATES_WITH_LISTS)[number];

/** A finished job was accepted or skipped, or has died without a letter. A discarded or resent one had died. */
export type JobState = LeaderJobState | 'discarded' | 'resent';

/** A field is null if it does not apply, is unknown, or needs a permission that the client lacks. */
export interface Job extends Place {
  readonly state: JobState;
  /** Those that have begun since the job was added or last retried. */
  readonly attempts: number | null;
  /** How often the job had died before. */
  readonly round: number;
  /** The member that runs it. */
  readonly memberId: string | null;
  /** When it started to run, last failed, or died. */
  readonly sinceMs: number | null;
  /** When it is due. */
  readonly nextMs: number | null;
  /** Why its last attempt failed. This is the worker's own text. */
  readonly reason: string | null;
  /** Where its dead letter is. */
  readonly letter: Place | null;
  /** Only the first bytes of each. It is null if the record is gone, or cannot be read. */
  readonly content: Readonly<Record<'id' | 'key' | 'value', Uint8Array | null>> | null;
}

/** Such as `emails-0@17`. */
export function placeName({ topic, partition, offset }: Place): string {
  return `${topic}-${partition}@${offset}`;
}

export function parsePlace(name: string): Place | undefined {
  const [, topic, partition, offset] = /^([\w.-]{1,249})-(\d{1,9})@(\d{1,15})$/.exec(name) ?? [];
  return topic === undefined ? undefined : { topic, partition: Number(partition), offset: Number(offset) };
}
