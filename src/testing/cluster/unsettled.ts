import { groupName } from '../../broker/http/admin-http.ts';
import type { RaftGroup } from '../../raft/raft-group.ts';
import type { Assembly } from '../../server/assemble.ts';
import { METADATA_GROUP_ID } from '../../std/brands.ts';
import type { Obstacle } from './wait-until.ts';

/**
 * What a client of these brokers would still notice of the last change. `side` is a set of running brokers that reach
 * each other, and no others. A group without a majority among them is as settled as it can be. So is one whose
 * majority needs a slow disk, because its votes may all arrive too late.
 */
export function unsettled(side: readonly Assembly[], isSlow: (broker: number) => boolean): Obstacle {
  const ids = new Set(side.map(({ id }) => id));
  for (const { id, driver } of side) {
    const misjudged = [...driver.peers.keys()].find((peer) => driver.isBrokerLive(peer) !== ids.has(peer));
    if (misjudged !== undefined) return `broker ${id} has not noticed the change of broker ${misjudged}`;
  }
  const working = side.filter(({ driver }) => !driver.isDiskStalled);
  const fast = working.filter(({ id }) => !isSlow(id));
  for (const { driver, stateMachine } of working) {
    for (const group of driver.all()) {
      const obstacle = isMajorityOf(group, fast) ? unsettledGroup(group, working) : undefined;
      if (obstacle !== undefined) return `${groupName(stateMachine.image, group.groupId)} ${obstacle}`;
    }
  }
  return undefined;
}

export function isMajorityOf(group: RaftGroup, brokers: readonly Assembly[]): boolean {
  return 2 * votersAmong(group, brokers).length > group.membership.voters.length;
}

function votersAmong({ membership }: RaftGroup, brokers: readonly Assembly[]): Assembly[] {
  return brokers.filter(({ id }) => membership.voters.some(({ brokerId }) => brokerId === id));
}

function unsettledGroup(group: RaftGroup, side: readonly Assembly[]): Obstacle {
  const { groupId } = group;
  const replicas = votersAmong(group, side);
  const withSpace = replicas.filter(({ driver }) => !driver.diskFull);
  const candidates = isMajorityOf(group, withSpace) && groupId !== METADATA_GROUP_ID ? withSpace : replicas;
  const leader = candidates.find(({ driver }) => driver.get(groupId)?.isReady);
  if (leader === undefined) return 'has no leader';
  for (const { id, driver } of side) {
    const announced = driver.leaderOf(groupId);
    if (announced?.leader !== leader.id || !announced.ready) return `has a leader that broker ${id} does not know`;
    const behind = withSpace.find((replica) => !announced.inSync.includes(replica.id));
    if (behind !== undefined) return `is not in sync on broker ${behind.id}`;
  }
  return undefined;
}
