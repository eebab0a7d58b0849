/** A follower needs a snapshot transfer that takes several times as long as the gaps between its interruptions. */
import { decodePeerMessage } from '../../../../src/raft/driver/links/peer-codec.ts';
import { CHANNEL } from '../../../../src/raft/transport.ts';
import { assert } from '../../../../src/std/assert.ts';
import { brokerId } from '../../../../src/std/brands.ts';
import type { SimulatedNetwork } from '../../simulated-network.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { expectWithin, type LargeStage } from './large-stage.ts';

export const COPIED_TOPIC = 'copied';
const RECORDS = 4;
const VALUE = 'x'.repeat(2_000);
const BYTES_MIN = 2 ** 20;
/** The lowest throttle that brokers accept. */
export const THROTTLE = 262_144;
const INTERRUPTIONS = 10;
const FREEZE_MS = 7_000;
const FINISH_MS = 300_000;
const SENT_MAX = 1.3;

type Interruption = (follower: SimulatedNode, leader: SimulatedNode) => unknown;

export async function checkInterruptedCopy(stage: LargeStage, network: SimulatedNetwork): Promise<void> {
  const replicas = stage.random.shuffle(stage.nodes).slice(0, 3);
  const [follower, ...others] = replicas.toReversed() as [SimulatedNode, ...SimulatedNode[]];
  await stage.createTopic(COPIED_TOPIC, [replicas], { 'segment.bytes': '100000' });
  await appendLarge(stage);
  await leaveBehind(stage, follower, others);
  const sizeBytes = stage.machineOn(others[0]!, COPIED_TOPIC)!.log.sizeBytes;
  await throttle(stage, others);
  const sent = (): number => others.reduce((sum, { driver }) => sum + driver!.metrics.catchUpBytesSent, 0);
  const sentBefore = sent();
  const copied = countTransfers(network, stage.groupOn(others[0]!, COPIED_TOPIC)!.groupId);
  follower.start();
  const interruptions = interruptionsOf(stage, network, others);
  const isDone = (): boolean => hasCaughtUp(stage, follower, others[0]!);
  const stuck = (): string => `The copy to broker ${follower.brokerId} stands at ${sent() - sentBefore} bytes sent`;
  for (let count = 0; count < INTERRUPTIONS && !isDone(); count++) {
    const dueBytes = sent() + sizeBytes / (INTERRUPTIONS + 1);
    await stage.until(() => sent() >= dueBytes || isDone(), FINISH_MS, stuck);
    const leader = stage.leaderOf(COPIED_TOPIC);
    if (leader !== undefined && !isDone()) await stage.random.pick(interruptions)(follower, leader);
  }
  await stage.until(isDone, FINISH_MS, stuck);
  expectWithin('An interrupted copy has sent', copied.stop(), sizeBytes, SENT_MAX);
}

/** The brokers' metric includes the follower's other partitions. `stop` returns the bytes of this group alone. */
function countTransfers(network: SimulatedNetwork, groupId: number): { stop(): number } {
  const { onSend } = network;
  const isOfGroup = new Map<string, boolean>();
  let bytes = 0;
  network.onSend = (from, to, channel, message) => {
    onSend(from, to, channel, message);
    for (const item of channel === CHANNEL.bulk ? decodePeerMessage(message) : []) {
      if (item.kind === 'catchUpStart') isOfGroup.set(`${from} ${item.id}`, item.groupId === groupId);
      if (item.kind === 'catchUpPiece' && isOfGroup.get(`${from} ${item.id}`)) bytes += item.piece.length;
    }
  };
  return {
    stop() {
      network.onSend = onSend;
      assert(bytes > 0, 'No transfer was seen');
      return bytes;
    },
  };
}

export function appendLarge(stage: LargeStage): Promise<void> {
  return stage.append(
    COPIED_TOPIC,
    0,
    Array.from({ length: RECORDS }, () => ({ value: VALUE })),
  );
}

/** Kills the follower, and writes until the others no longer have its next entry. */
export async function leaveBehind(
  stage: LargeStage,
  follower: SimulatedNode,
  others: readonly SimulatedNode[],
): Promise<void> {
  const lastIndex = Math.max(...others.map((node) => stage.groupOn(node, COPIED_TOPIC)?.lastIndex ?? 0));
  follower.crash(stage.random, false);
  const isGone = (node: SimulatedNode): boolean =>
    node.driver!.storage.firstIndex(stage.groupOn(node, COPIED_TOPIC)!.replicaId) > lastIndex + 1;
  for (let bytes = 0; bytes < BYTES_MIN || !others.every(isGone); bytes += RECORDS * VALUE.length)
    await appendLarge(stage);
}

export async function throttle(stage: LargeStage, nodes: readonly SimulatedNode[]): Promise<void> {
  const configs = { 'leader.replication.throttled.rate': `${THROTTLE}` };
  for (const node of nodes) await stage.configure('broker', `${node.brokerId}`, configs);
}

export function hasCaughtUp(stage: LargeStage, follower: SimulatedNode, other: SimulatedNode): boolean {
  const [own, others] = [follower, other].map((node) => stage.machineOn(node, COPIED_TOPIC)?.log.endOffset);
  return own !== undefined && own === others;
}

function interruptionsOf(
  stage: LargeStage,
  network: SimulatedNetwork,
  others: readonly SimulatedNode[],
): Interruption[] {
  return [
    (follower, leader) => network.breakLink(brokerId(follower.brokerId), brokerId(leader.brokerId)),
    (follower) => stage.restart(follower),
    async (follower) => {
      follower.pause();
      await stage.sleep(FREEZE_MS);
      follower.resume();
    },
    (_, leader) => {
      const successor = others.find((node) => node !== leader)!;
      return stage.groupOn(leader, COPIED_TOPIC)!.transferLeadership(brokerId(successor.brokerId));
    },
  ];
}
