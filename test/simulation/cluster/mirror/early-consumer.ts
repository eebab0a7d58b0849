/** A consumer that starts on the target before its group's promotion. It may only ever see the source's last offsets. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { offsetCommitApi } from '../../../../src/kafka-protocol/messages/offset-commit.ts';
import { offsetFetchApi } from '../../../../src/kafka-protocol/messages/offset-fetch.ts';
import { Violation } from '../../raft-oracle.ts';
import { RoutedConnection, type VirtualClient } from '../virtual-client.ts';
import { MIRRORED, MIRRORED_GROUP } from './mirror-plan.ts';

const PAUSE_MS_MAX = 400;
const TIMEOUT_MS = 2_000;

export interface MovingGroup {
  /** The source's offsets by partition, once the group has stopped there. */
  lastOffsets: ReadonlyMap<number, number> | undefined;
  isPromoted: boolean;
  /** Days may pass, so that its offsets expire. */
  readonly mayExpire: boolean;
}

/** It goes on until `isDone`, which is told whether it has seen the offsets after a mirror's late commit. */
export async function consumeEarly(
  client: VirtualClient,
  group: MovingGroup,
  isDone: (isIn: boolean) => boolean,
): Promise<void> {
  const coordinator = RoutedConnection.toCoordinator(client, MIRRORED_GROUP);
  for (let isIn = false; !isDone(isIn); await client.sleep(client.options.random.below(PAUSE_MS_MAX))) {
    const { isPromoted } = group;
    const connection = await coordinator.get();
    if (isPromoted) await connection?.request(offsetCommitApi, 8, LATE_COMMIT, TIMEOUT_MS).catch(() => undefined);
    const topics = [{ name: MIRRORED, partitionIndexes: [...(group.lastOffsets?.keys() ?? [0])] }];
    const asked = connection?.request(offsetFetchApi, 7, { groupId: MIRRORED_GROUP, topics }, TIMEOUT_MS);
    const response = await asked?.catch(() => undefined);
    if (response?.errorCode !== ErrorCode.NONE) {
      coordinator.lose();
      continue;
    }
    for (const { partitionIndex, committedOffset, metadata } of response.topics[0]!.partitions) {
      // No mirror has seen the group yet.
      if (committedOffset === -1 && (!isPromoted || group.mayExpire)) continue;
      const last = group.lastOffsets?.get(partitionIndex);
      const seen = `A consumer of ${MIRRORED_GROUP} gets offset ${committedOffset} of partition ${partitionIndex}`;
      if (last === undefined) throw new Violation(`${seen} while the group runs on the source`);
      if (metadata === 'late') throw new Violation(`${seen}, which a mirror has committed after the promotion`);
      if (committedOffset !== last) throw new Violation(`${seen}, and the group has stopped at ${last}`);
    }
    isIn ||= isPromoted;
  }
  coordinator.close();
  client.close();
}

const LATE_COMMIT = {
  groupId: MIRRORED_GROUP,
  memberId: '',
  mirrorState: 'following',
  topics: [{ name: MIRRORED, partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: 'late' }] }],
};
