/** Resets a group's committed offsets in two steps: compute a plan, then apply exactly that plan. */
import {
  type CommittedOffset,
  commitOffsets,
  committedOffsets,
  GroupHasMembersError,
} from '../admin/group-positions.ts';
import { type DescribedGroup, describeGroup } from '../admin/groups.ts';
import { setStartOffsets, sharePositions, startOffsetsIn } from '../admin/share-offsets.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { requireOffsets } from '../list-offsets.ts';
import { nameOf, type TopicPartition } from '../topic-partition.ts';

export type ResetTarget =
  | { readonly kind: 'earliest' | 'latest' }
  | { readonly kind: 'time'; readonly timeMs: number }
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'shift'; readonly by: number };

export interface Move extends TopicPartition {
  /** Null if the group has no committed offset for the partition. */
  readonly from: number | null;
  /** Clamped to the partition's `start` and `end`. */
  readonly to: number;
  readonly start: number;
  readonly end: number;
}

export interface ResetPlan {
  readonly group: string;
  /** Its start offsets move, and it forgets which later records were finished. The counts leave those out. */
  readonly isShareGroup?: true;
  /** At most this many of a share group's scheduled jobs lie before its new start offsets, and will never run. */
  readonly scheduledSkipped?: number;
  readonly members: number;
  readonly moves: readonly Move[];
  /** How many offsets the group will skip, and how many it will read again. */
  readonly skipped: number;
  readonly repeated: number;
}

export interface Reset {
  readonly target: ResetTarget;
  /** Defaults to all partitions for which the group has a committed offset. */
  readonly partitions?: readonly TopicPartition[] | undefined;
}

export async function planReset(client: KafkaClient, group: string, reset: Reset): Promise<ResetPlan> {
  const { members, type } = await describeGroup(client, group);
  const committed = await offsetsOf(client, group, type, reset.partitions);
  const { target, partitions = committed } = reset;
  if (partitions.length === 0)
    throw new Error(`Group ${group} has no committed offsets: check its name, or specify a topic`);
  const positions = new Map(committed.map((each) => [nameOf(each), each.offset]));
  const atTime = target.kind === 'time' ? await requireOffsets(client, partitions, target.timeMs) : [];
  const starts = await requireOffsets(client, partitions, 'earliest');
  const ends = await requireOffsets(client, partitions, 'latest');
  const moves = partitions.map(({ topic, partition }, index): Move => {
    const name = nameOf({ topic, partition });
    const from = positions.get(name) ?? null;
    const start = starts[index]!;
    const end = ends[index]!;
    const wanted = (): number => {
      switch (target.kind) {
        case 'earliest':
          return start;
        case 'latest':
          return end;
        case 'time':
          return atTime[index]!;
        case 'offset':
          return target.offset;
        case 'shift':
          if (from === null)
            throw new Error(`Group ${group} has no committed offset in ${name} to shift: specify an offset`);
          return from + target.by;
      }
    };
    return { topic, partition, from, to: within(wanted(), { start, end }), start, end };
  });
  const total = (sign: number): number => moves.reduce((sum, move) => sum + Math.max(0, sign * distanceOf(move)), 0);
  const plan = { group, members: members.length, moves, skipped: total(1), repeated: total(-1) };
  if (type !== 'share') return plan;
  const shares = new Map((await sharePositions(client, group)).map((each) => [nameOf(each), each.scheduled]));
  const scheduledSkipped = moves.reduce(
    (sum, move) => sum + Math.min(shares.get(nameOf(move)) ?? 0, Math.max(0, distanceOf(move))),
    0,
  );
  return { ...plan, isShareGroup: true, scheduledSkipped };
}

/** A consumer group's committed offsets, or a share group's start offsets. Throws if a `needed` one is unknown. */
export async function offsetsOf(
  client: KafkaClient,
  group: string,
  type: DescribedGroup['type'],
  needed: readonly TopicPartition[] | undefined,
): Promise<CommittedOffset[]> {
  if (type !== 'share') return committedOffsets(client, group);
  const positions = await sharePositions(client, group);
  const names = new Set((needed ?? positions).map(nameOf));
  const offline = positions.find((each) => each.isOffline && names.has(nameOf(each)));
  if (offline !== undefined) throw new Error(`${nameOf(offline)} is offline, so nothing was changed`);
  return startOffsetsIn(positions);
}

/** Positive for a move forward. Counts only offsets within the partition's range, from its start if there is no commit. */
export function distanceOf(move: Move): number {
  return move.to - within(move.from ?? move.start, move);
}

/**
 * Throws {@link GroupHasMembersError} unless the group is empty at some moment within `waitMs`. Rejects the plan if the
 * group has committed since, because skipping one record could then mean reading many again.
 */
export async function applyReset(
  client: KafkaClient,
  { group, moves }: { readonly group: string; readonly moves: readonly Omit<Move, 'start' | 'end'>[] },
  { waitMs = 0, signal }: { readonly waitMs?: number | undefined; readonly signal?: AbortSignal | undefined } = {},
): Promise<void> {
  const deadlineMs = client.clock.monotonicMs() + waitMs;
  const offsets = moves.map(({ topic, partition, to }) => ({ topic, partition, offset: to }));
  for (;;) {
    try {
      const { members, type } = await describeGroup(client, group);
      if (members.length > 0) throw new GroupHasMembersError(group);
      const positions = new Map(
        (await offsetsOf(client, group, type, moves)).map((each) => [nameOf(each), each.offset]),
      );
      const outrun = moves.find((move) => ![move.from, move.to].includes(positions.get(nameOf(move)) ?? null));
      if (outrun !== undefined) {
        throw new Error(
          `Group ${group} has committed another offset in ${nameOf(outrun)} since the dry run, so nothing was changed`,
        );
      }
      signal?.throwIfAborted();
      return await (type === 'share' ? setStartOffsets : commitOffsets)(client, group, offsets);
    } catch (error) {
      if (!(error instanceof GroupHasMembersError) || client.clock.monotonicMs() >= deadlineMs) throw error;
    }
    await client.pause();
    signal?.throwIfAborted();
  }
}

function within(offset: number, { start, end }: Pick<Move, 'start' | 'end'>): number {
  return Math.min(Math.max(offset, start), end);
}
