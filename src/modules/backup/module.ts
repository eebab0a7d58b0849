/** Tiered topics and the backup. */
import { BACKUP } from '../../admin-api/backup.ts';
import { DOCTOR, type TieredTopic } from '../../admin-api/doctor.ts';
import { refuseAll, serve } from '../../admin-api/serve.ts';
import type { Cluster } from '../../broker/cluster/cluster.ts';
import { sumOf } from '../../broker/metrics/sum-of.ts';
import type { BrokerCore, BrokerModule } from '../../broker/module.ts';
import type { OpenStore } from '../../std/object-store.ts';
import type { Tier } from '../tier/tier.ts';
import { TIER_METRICS } from '../tier/tier-metrics.ts';
import { backfillFindings, backupFindings, tierFindings } from './backup-findings.ts';
import { BACKUP_METRICS } from './backup-metrics.ts';
import type { RemoteStorage } from './remote-storage.ts';

const OFF = 'This cluster has no backup: set remote.storage.url in the properties of all brokers';

export function remoteModule(
  { cluster }: BrokerCore,
  openStore: OpenStore,
  remote: RemoteStorage | undefined,
): BrokerModule {
  if (remote === undefined)
    return { start: () => ({ commands: [...refuseAll(BACKUP, OFF), serve(DOCTOR.tiers, () => [])] }) };
  const { tier, ownership } = remote;
  return {
    partitionHooks: {
      cold: tier.cold,
      confirmTiered: tier.confirm,
      onRemoteDamage: (partition, damage) => tier.foundDamage(partition, damage),
    },
    memoryPools: () => tier.memoryPools(),
    beforeTopicDeletion: async (topicIds, timeoutMs) => await remote.backup?.beforeDeletion(topicIds, timeoutMs),
    start() {
      const backup = remote.start(openStore);
      return {
        commands: [...backup.commands(), serve(DOCTOR.tiers, () => tieredTopics(tier, cluster))],
        metrics(registry) {
          TIER_METRICS.register(registry, tier);
          BACKUP_METRICS.register(registry, backup);
        },
        findings: () => [
          ...backupFindings(backup),
          ...backfillFindings(backup),
          ...tierFindings(tier, cluster.brokerId),
        ],
        refuseProduce: () => ownership.refusal,
        // A cluster that was taken over must learn of it before it accepts a record.
        async beforeServing() {
          ownership.know(cluster.image.ownership.owner);
          await ownership.checkBeforeServing();
        },
        stop() {
          tier.stop();
          backup.stop();
        },
      };
    },
  };
}

function tieredTopics(tier: Tier, cluster: Cluster): TieredTopic[] {
  const topics = new Map<string, TieredTopic>();
  for (const led of tier.partitions()) {
    if (!led.isTiered) continue;
    const { topic, partition, extents } = led;
    const { localBytes = 0, storedBytes = 0, waitingBytes = 0 } = topics.get(topic) ?? {};
    topics.set(topic, {
      topic,
      localBytes: localBytes + (cluster.partition(topic, partition)?.sizeBytes ?? 0),
      storedBytes: storedBytes + sumOf(extents, ({ sizeBytes }) => sizeBytes),
      waitingBytes: waitingBytes + (led.untiered()?.sizeBytes ?? 0),
    });
  }
  return [...topics.values()];
}
