import { describe, expect, it } from 'vitest';
import { DeadlineHeap } from '../../../std/deadline-heap.ts';
import type { DriverContext } from '../driver-context.ts';
import type { GroupReplica } from '../group-replica.ts';
import type { Peer } from '../links/peer.ts';
import type { CatchUpItem } from '../links/peer-codec.ts';
import { encodeMembership } from '../membership-codec.ts';
import { CatchUpReceiver } from './catch-up-receiver.ts';

/** Starts a transfer to a follower of term 1 whose bulk channel is full. */
async function startTransfer(term = 1) {
  const membership = { voters: [{ replicaId: 2, brokerId: 2, storeId: 'ab' }], votersOutgoing: [], learners: [] };
  const replica = {
    replicaId: 2,
    commitIndex: 5,
    membership,
    core: { term: 1, leaderId: 1 },
    stateMachine: { catchUpPosition: () => new Uint8Array(0) },
  } as unknown as GroupReplica;
  const sent: string[] = [];
  let hasRoom = false;
  const context = {
    nowMs: 0,
    config: { catchUpStallMs: 30_000, catchUpsReceivingMax: 1 },
    deadlines: new DeadlineHeap(),
    replicas: new Map([[7, replica]]),
    enqueue: (task: () => void) => task(),
    sendItem: (_peer: Peer, _channel: number, { kind }: CatchUpItem) => hasRoom && sent.push(kind) > 0,
  } as unknown as DriverContext;
  const settled = Promise.resolve();
  const receiver = new CatchUpReceiver(context, { settled: () => settled } as never, () => {});
  const peer = { link: {}, leaderships: new Map() } as Peer;
  const receive = (item: object) => receiver.received(peer, { id: 1, ...item } as CatchUpItem);
  receive({ kind: 'catchUpStart', groupId: 7, from: 1, to: 2, term });
  await settled;
  const drain = () => {
    hasRoom = true;
    receiver.writable(peer);
    return sent;
  };
  return { receiver, replica, peer, receive, drain };
}

it("a transfer continues when the leader starts one to the replica's predecessor", async () => {
  const { replica, receive, drain } = await startTransfer();
  receive({ kind: 'catchUpStart', id: 2, groupId: 7, from: 1, to: 9, term: 1 });
  receive({ kind: 'catchUpOpen', index: 5, term: 1, membership: encodeMembership(replica.membership) });
  expect(drain()).toEqual(['catchUpPosition', 'catchUpAbort', 'catchUpInstalled']);
});

describe('a follower whose bulk channel was full', () => {
  it('still reports that a transfer has succeeded', async () => {
    const { replica, receive, drain } = await startTransfer();
    receive({ kind: 'catchUpOpen', index: 5, term: 1, membership: encodeMembership(replica.membership) });
    expect(drain()).toEqual(['catchUpPosition', 'catchUpInstalled']);
  });

  it('still reports that a transfer has failed', async () => {
    const { receiver, replica, drain } = await startTransfer();
    receiver.removed(replica);
    expect(drain()).toEqual(['catchUpPosition', 'catchUpAbort']);
  });

  it('still reports that it has rejected a transfer', async () => {
    const { drain } = await startTransfer(2);
    expect(drain()).toEqual(['catchUpAbort']);
  });

  it('sends none of the waiting replies over the next link', async () => {
    const { receiver, peer, drain } = await startTransfer();
    receiver.linkDown(peer);
    expect(drain()).toEqual([]);
  });
});
