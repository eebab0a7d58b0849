import type { RestoredLogs } from '../../broker/partition/partition-extension.ts';
import type { GroupSnapshot } from './group-command.ts';

/**
 * Groups of a backup in another cluster. Their members know nothing of it and have to join again; offsets would expire at once if the groups were empty since the backup. An offset behind what the
 * backup has of a partition would make its consumer wait for records that it then skips.
 */
export function restoredGroups(groups: readonly GroupSnapshot[], { timeMs, endOf }: RestoredLogs): GroupSnapshot[] {
  return groups.map(({ group, offsets }) => ({
    group: {
      ...group,
      generation: group.generation + 1,
      protocol: null,
      leader: null,
      stateTimestampMs: timeMs,
      members: [],
    },
    offsets: offsets.flatMap(({ topic, partition, value }) => {
      const end = endOf(value.topicId, partition);
      if (end === undefined) return [];
      return [{ topic, partition, value: value.offset <= end ? value : { ...value, offset: end, leaderEpoch: -1 } }];
    }),
    // Their transactions are aborted.
    pending: [],
  }));
}
