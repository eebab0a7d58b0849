import type { CommittedOffset } from '../../client/admin/group-positions.ts';
import type { ListedGroup } from '../../client/admin/groups.ts';
import { type SharePosition, sharePositionsIn, startOffsetsIn } from '../../client/admin/share-offsets.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { shareGroupDescribeApi } from '../../kafka-protocol/messages/share-group-describe.ts';
import { describeShareGroupOffsetsApi } from '../../kafka-protocol/messages/share-group-offsets.ts';

/** What the requests about consumer groups do not tell of one coordinator's share groups. */
export async function pollShareGroups(
  client: KafkaClient,
  coordinator: number,
  listed: readonly ListedGroup[],
): Promise<Map<string, { members: number; offsets: CommittedOffset[]; shares: SharePosition[] | null }>> {
  const groupIds = listed.filter(({ type }) => type === 'share').map(({ group }) => group);
  if (groupIds.length === 0) return new Map();
  const body = { groups: groupIds.map((groupId) => ({ groupId, topics: null })) };
  const described = await client.askBroker(coordinator, { api: shareGroupDescribeApi, body: { groupIds } });
  // The coordinator waits for the partitions' leaders. A frozen one must not make the coordinator look silent too.
  const own = client.fork();
  const progress = await own.askBroker(coordinator, { api: describeShareGroupOffsetsApi, body }).catch(() => undefined);
  own.close();
  return new Map(
    described.groups.map(({ groupId, members }) => {
      const found = progress?.groups.find((each) => each.groupId === groupId && each.errorCode === ErrorCode.NONE);
      const shares = found === undefined ? null : sharePositionsIn(found);
      return [groupId, { members: members.length, offsets: startOffsetsIn(shares ?? []), shares }];
    }),
  );
}
