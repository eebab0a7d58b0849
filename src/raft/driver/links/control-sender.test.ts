import { describe, expect, it } from 'vitest';
import { smallCluster } from '../../../../test/simulation/small-cluster.ts';
import { groupId, METADATA_GROUP_ID, replicaId } from '../../../std/brands.ts';
import type { RaftGroup } from '../../raft-group.ts';
import { CHANNEL } from '../../transport.ts';
import { isPart } from './message-parts.ts';

const MIB = 2 ** 20;
/** Links cut messages into parts of a sixteenth of this. */
const MESSAGE_BYTES_MAX = 2 * MIB;

/** Group 1 and the metadata group, both led by the same broker. */
async function withMetadata() {
  const wal = { segmentBytes: MIB, bytesLimit: 128 * MIB, cacheBytes: 16 * MIB };
  const sizes = { wal, messageBytesMax: MESSAGE_BYTES_MAX };
  const cluster = await smallCluster(1, 1, { controlBacklogBytesMax: MIB }, undefined, undefined, sizes);
  const { brokers, time } = cluster;
  const leader = brokers.find(({ driver }) => driver!.get(groupId(1))!.isReady)!;
  const voters = brokers.map(({ brokerId, storeIdText }) => ({
    replicaId: replicaId(100 + brokerId),
    brokerId,
    storeId: storeIdText,
  }));
  const membership = { voters, votersOutgoing: [], learners: [] };
  const replicas = brokers.map(({ driver }, at) =>
    driver!.create({
      groupId: METADATA_GROUP_ID,
      replicaId: voters[at]!.replicaId,
      membership,
      descriptor: new Uint8Array(0),
    }),
  );
  const metadata = replicas[brokers.indexOf(leader)]!;
  metadata.campaign();
  await time.runUntilTrue(() => metadata.isReady, 5_000);
  const follower = brokers.find((broker) => broker !== leader)!;
  const isReplicated = (): boolean => replicas.every(({ appliedIndex }) => appliedIndex === metadata.lastIndex);
  const linksLost = (): number[] => brokers.map(({ driver }) => driver!.metrics.linksLost);
  return { ...cluster, leader, follower, metadata, isReplicated, linksLost };
}

let nextCommand = 1;

function propose(group: RaftGroup, bytes: number): { isApplied: boolean } {
  const payload = Buffer.alloc(bytes);
  payload.writeDoubleBE(nextCommand++);
  const outcome = { isApplied: false };
  group.propose([payload], ({ kind }) => {
    outcome.isApplied = kind === 'applied';
  });
  return outcome;
}

describe('the metadata log on the control channel', () => {
  it('commits while the append channel, which partitions need, is stuck', async () => {
    const { time, network, leader, metadata, isReplicated } = await withMetadata();
    network.isFull = (_from, _to, channel) => channel === CHANNEL.append;
    const record = propose(leader.driver!.get(groupId(1))!, 8);
    await time.runFor(10);
    const command = propose(metadata, 8);
    await time.runUntilTrue(() => command.isApplied && isReplicated(), 1_000);
    expect(record.isApplied).toBe(false);
  });

  it('lets heartbeats pass between the parts of an entry that is larger than the control backlog', async () => {
    const { time, network, leader, follower, metadata, isReplicated, linksLost } = await withMetadata();
    let sent = '';
    let queuedBytesMax = 0;
    network.onSend = (from, to, channel, bytes) => {
      if (from !== leader.brokerId || to !== follower.brokerId || channel !== CHANNEL.control) return;
      sent += isPart(bytes) ? 'p' : 'w';
      queuedBytesMax = Math.max(queuedBytesMax, leader.driver!.transport.queuedBytes(to, channel));
    };
    const command = propose(metadata, 6 * MIB);
    await time.runUntilTrue(() => command.isApplied && isReplicated(), 10_000);
    expect(sent).toMatch(/pw+p/);
    expect(queuedBytesMax).toBeLessThan(MIB / 2);
    expect(linksLost()).toEqual([0, 0, 0]);
  });

  it('does not mix its parts with those of a large control message', async () => {
    const { time, network, leader, follower, metadata, isReplicated, linksLost } = await withMetadata();
    let parts = 0;
    network.onSend = (_from, to, _channel, bytes) => {
      if (to === follower.brokerId && isPart(bytes)) parts++;
    };
    const command = propose(metadata, 6 * MIB);
    await time.runUntilTrue(() => parts > 0, 1_000);
    const driver = leader.driver!;
    driver.enqueue(() =>
      driver.sendControl(driver.peers.get(follower.brokerId)!, {
        kind: 'heartbeatAck',
        round: 0,
        sequence: 0,
        exceptionsAdded: [],
        exceptionsRemoved: Array.from({ length: 100_000 }, (_, at) => groupId(20_000 + at)),
      }),
    );
    await time.runUntilTrue(() => command.isApplied && isReplicated(), 10_000);
    // The entry accounts for 49 of them.
    expect(parts).toBe(49 + 3);
    expect(linksLost()).toEqual([0, 0, 0]);
  });
});
