/** Faults of hosts whose brokers run under a supervisor. */
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { until } from '../../support/until.ts';
import { HostCluster } from '../cluster/host-cluster.ts';
import type { NemesisContext } from './nemesis.ts';

const METADATA_VERSION = 8;
const FAILOVER_TIMEOUT_MS = 15_000;
const REPLICATED_TIMEOUT_MS = 60_000;
const TARGETS = ['host', 'broker', 'supervisor', 'host'] as const;

/** Kills in turn all processes of a host, only a broker, which its supervisor must restart, and only a supervisor. */
export async function killHosts(context: NemesisContext): Promise<void> {
  const { cluster, random } = context;
  if (!(cluster instanceof HostCluster)) throw new Error('This scenario needs brokersPerHost');
  for (let turn = 0; context.hasTime; turn++) {
    const target = TARGETS[turn % TARGETS.length]!;
    const victim = await context.who(random.pick(['leader', 'metadata-leader', 'coordinator', 'gateway']));
    const host = cluster.hostOf(victim);
    const brokers = target === 'broker' ? [victim] : cluster.brokersOf(host);
    await context.fault(`kill ${target}`, brokers, async () => {
      await (target === 'supervisor' ? cluster.killSupervisor(host) : cluster.kill(...brokers));
      if (target !== 'broker') {
        await checkWithoutHost(context, cluster, host);
        await context.sleepBetween(500, 4_000);
      }
      await cluster.restart(victim);
      return `processes of brokers ${brokers.join(', ')} were gone`;
    });
    if (!(await context.awaitFullyReplicated(REPLICATED_TIMEOUT_MS))) {
      context.failures.push(`Partitions stayed under-replicated after host ${host} had returned`);
    }
  }
}

/** The metadata and every partition, including those of internal topics, must get a leader on another host. */
async function checkWithoutHost(context: NemesisContext, cluster: HostCluster, host: number): Promise<void> {
  const isUp = (id: number): boolean => id >= 0 && cluster.hostOf(id) !== host;
  let problems: string[] = [];
  const isWell = async (): Promise<boolean> => {
    const request = { topics: null, allowAutoTopicCreation: false };
    const metadata = await context.network.askAny(metadataApi, METADATA_VERSION, request);
    problems = metadata !== undefined && isUp(metadata.controllerId) ? [] : ['there is no controller'];
    for (const { name, partitions } of metadata?.topics ?? []) {
      for (const { partitionIndex, leaderId, replicaNodes } of partitions) {
        const hosts = new Set(replicaNodes.map((id) => cluster.hostOf(id)));
        if (!isUp(leaderId)) problems.push(`${name}-${partitionIndex} has no leader`);
        if (hosts.size < cluster.hosts.length) problems.push(`${name}-${partitionIndex} is on ${replicaNodes}`);
      }
    }
    return problems.length === 0;
  };
  await until(isWell, FAILOVER_TIMEOUT_MS).catch(() => {
    context.failures.push(`Without host ${host}, ${problems.slice(0, 5).join('; ')}`);
  });
}
