/** Faults around a gateway: the broker that Metadata names to a kafkajs client as the leader of every partition. */
import { withClient } from '../../../src/cli/connection-options.ts';
import { movePartitions } from '../../../src/client/admin/move-partitions.ts';
import { electLeadersApi } from '../../../src/kafka-protocol/messages/elect-leaders.ts';
import { TOPIC } from '../workload/workload.ts';
import type { NemesisContext } from './nemesis.ts';
import { restartGracefully } from './process-faults.ts';

const REPLICAS = 3;

export async function restartGateway(context: NemesisContext): Promise<void> {
  while (context.hasTime) await restartGracefully(context, 'graceful restart of gateway', await context.who('gateway'));
}

/** Gives partitions other leaders. With more than three brokers their replicas move too, also away from gateways. */
export async function moveLeaders(context: NemesisContext): Promise<void> {
  const { cluster, random, kafkajs } = context;
  await withClient({ bootstrapServer: cluster.endpoints, timeout: 30 }, async (client) => {
    while (context.hasTime) {
      const topic = random.pick([TOPIC, TOPIC, kafkajs.secondTopic.name, kafkajs.transactionTopic.name]);
      const leaders = async (): Promise<Map<number, number>> => {
        const { partitions } = (await client.metadata([topic])).topics[0]!;
        return new Map(partitions.map(({ partitionIndex, leaderId }) => [partitionIndex, leaderId]));
      };
      await context.fault('leaders move', [], async () => {
        const before = await leaders();
        const partitions = [...before.keys()];
        const draw = (partitionIndex: number) => ({
          partitionIndex,
          replicas: random.shuffle(cluster.ids).slice(0, REPLICAS),
        });
        await movePartitions(client, topic, partitions.map(draw));
        const body = { electionType: 0, topicPartitions: [{ topic, partitions }], timeoutMs: 10_000 };
        await client.askController({ api: electLeadersApi, body });
        const moved = [...(await leaders())].filter(([partition, leader]) => before.get(partition) !== leader).length;
        return moved > 0 ? `${moved} partitions of ${topic} got another leader` : undefined;
      });
      await context.sleepBetween(200, 800);
    }
  });
}

/** Requests arrive and are committed, but their responses are dropped: on the way to the client, or to the gateway. */
export async function loseResponses(context: NemesisContext): Promise<void> {
  const { cluster, random } = context;
  for (let turn = 0; context.hasTime; turn++) {
    const gateway = await context.who('gateway');
    const peer = await context.who('leader', { but: gateway });
    const isToClients = turn % 3 < 2;
    await context.fault(`responses to ${isToClients ? 'clients' : 'gateway'} lost`, [gateway], async () => {
      const before = cluster.linkCounters;
      if (isToClients) cluster.clientLink(gateway).setRules({ down: { held: true } });
      else cluster.setLink(peer, gateway, { held: true });
      await context.sleep(random.between(100, 400));
      if (isToClients) cluster.clientLink(gateway).reset();
      else cluster.resetLink(peer, gateway);
      cluster.healLinks();
      const dropped = cluster.linkCounters.heldChunks - before.heldChunks;
      return dropped > 0 ? `${dropped} pieces of data were dropped` : undefined;
    });
    await context.sleepBetween(300, 1_000);
  }
}
