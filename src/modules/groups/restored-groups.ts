import type { RestoredLogs } from '../../broker/partition/partition-extension.ts';
import { emptyConsumerState, wholeChange } from './consumer/consumer-state.ts';
import type { GroupSnapshot } from './group-command.ts';

/**
 * Adapts backed-up groups to a restored cluster. Members must rejoin. Retention restarts, or old offsets would expire
 * at once. Offsets are capped at the restored log end, or consumers would skip new records.
 */
export function restoredGroups(groups: readonly GroupSnapshot[], { timeMs, endOf }: RestoredLogs): GroupSnapshot[] {
  return groups.map(({ group, offsets, consumers }) => ({
    consumers: consumers && wholeChange(emptyConsumerState(group.generation + 1)),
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
