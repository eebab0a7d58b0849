/**
 * Producers flood a gateway with records for a partition whose only replica is frozen. The gateway stops reading them,
 * serves a partition of another leader meanwhile, and holds nothing in the end.
 */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { encodeRequest } from '../../../../src/kafka-protocol/headers.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import type { Socket } from '../../../../src/std/network.ts';
import { createTopic } from '../../cluster/kafkajs/kafkajs-admin.ts';
import { isAtRest } from '../../cluster/memory-limits.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { STEP_MS } from './kafkajs-stage.ts';
import { expectCode, WireClient } from './wire-client.ts';

const [FROZEN, HEALTHY] = ['frozen', 'healthy'];
const MIB = 1024 * 1024;
const BUDGET_BYTES = 2 * MIB;
const PRODUCERS = 4;
const REQUESTS = 100;
const RECORD_BYTES = 30_000;
/** A connection that holds nothing may always read one piece of 64 KiB, and finish the request that it is in. */
const SLACK_BYTES = PRODUCERS * 2 * (64 * 1024 + RECORD_BYTES);
/** The partition counts as offline soon after this, and the gateway then discards what it reads. */
const FLOOD_MS = 2_500;
const PROMPT_MS = 1_000;
const PROPERTIES = {
  'queued.max.request.bytes': `${BUDGET_BYTES}`,
  'socket.request.max.bytes': `${MIB}`,
  'message.max.bytes': `${MIB / 2}`,
  'auto.leader.rebalance.enable': 'false',
};

export async function frozenLeader(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, PROPERTIES);
  const { client, nodes, time } = cluster;
  await cluster.form();
  const shape = { partitions: 1, replicationFactor: 1, configs: {} };
  await cluster.retry(async () => (await createTopic(client, FROZEN, shape)) || undefined, STEP_MS, 'No topic');
  await cluster.createTopic(HEALTHY);
  await time.runFor(PROMPT_MS);
  const leader = cluster.leaderOf(FROZEN)!;
  const gateway = nodes.find((node) => node !== leader && node !== cluster.leaderOf(HEALTHY))!;

  leader.pause();
  const flood = await cluster.settle(startFlood(cluster, gateway, seed % 2 === 0 ? 0 : -1), STEP_MS, 'No connection');
  await time.runFor(FLOOD_MS);
  if (flood.heldBytes() > BUDGET_BYTES + SLACK_BYTES) {
    throw new Violation(
      `A gateway has read ${flood.heldBytes()} bytes for a frozen leader, with ${BUDGET_BYTES} allowed`,
    );
  }
  const beganMs = time.now;
  const served = await new WireClient(cluster, gateway).produce(HEALTHY, 'x'.repeat(RECORD_BYTES));
  expectCode('A producer beside a frozen leader', served, ErrorCode.NONE);
  if (time.now - beganMs > PROMPT_MS) throw new Violation('A frozen leader holds up the partitions of the others');

  if (cluster.random.chance(0.5)) flood.end();
  leader.resume();
  await time.runFor(FLOOD_MS);
  flood.end();
  const isEmpty = (): boolean => nodes.every((node) => node.memoryPools().every(isAtRest));
  await cluster.until(isEmpty, STEP_MS, 'Memory is not given back after a frozen leader');
}

/** Counts at the sockets, so that bytes which no memory pool knows of show, too. */
async function startFlood({ clients, time }: StoryCluster, gateway: SimulatedNode, acks: number) {
  const records = encodeRecordBatch([{ timestamp: time.wallMs(), value: Buffer.alloc(RECORD_BYTES) }], {
    leaderEpoch: 0,
    producerEpoch: 0,
  });
  const body = { acks, timeoutMs: 30_000, topicData: [{ name: FROZEN, partitionData: [{ index: 0, records }] }] };
  const sockets: Socket[] = [];
  const unanswered = new Map<Socket, number>();
  for (let producer = 0; producer < PRODUCERS; producer++) {
    const socket = await clients.connect(gateway.port);
    unanswered.set(socket, 0);
    // After a response or a close, the gateway may have let go of what it had read.
    socket.handlers = { data: () => unanswered.delete(socket), closed: () => unanswered.delete(socket) };
    sockets.push(socket);
    for (let correlationId = 0; correlationId < REQUESTS; correlationId++) {
      socket.write(encodeRequest(produceApi, 7, { correlationId, clientId: 'flood' }, body), () => {
        if (unanswered.has(socket)) unanswered.set(socket, unanswered.get(socket)! + records.length);
      });
    }
  }
  return {
    heldBytes: (): number => [...unanswered.values()].reduce((sum, bytes) => sum + bytes, 0),
    end: (): void => {
      for (const socket of sockets) socket.destroy();
    },
  };
}
