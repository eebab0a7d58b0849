import { BACKUP } from '../../admin-api/backup.ts';
import { refuseAll } from '../../admin-api/serve.ts';
import type { BrokerCore, BrokerModule } from '../../broker/module.ts';
import type { OpenStore } from '../../std/object-store.ts';
import { backfillFindings, backupFindings } from './backup-findings.ts';
import { BACKUP_METRICS } from './backup-metrics.ts';
import type { RemoteStorage } from './remote-storage.ts';

const OFF = 'This cluster has no backup: set remote.storage.url in the properties of all brokers';

export function backupModule(
  { cluster }: BrokerCore,
  openStore: OpenStore,
  remote: RemoteStorage | undefined,
): BrokerModule {
  if (remote === undefined) return { start: () => ({ commands: refuseAll(BACKUP, OFF) }) };
  const { ownership } = remote;
  return {
    beforeTopicDeletion: async (topicIds, timeoutMs) => await remote.backup?.beforeDeletion(topicIds, timeoutMs),
    start() {
      const backup = remote.start(openStore);
      return {
        commands: backup.commands(),
        metrics: (registry) => BACKUP_METRICS.register(registry, backup),
        findings: () => [...backupFindings(backup), ...backfillFindings(backup)],
        refuseProduce: () => ownership.refusal,
        // A cluster that was taken over must learn of it before it accepts a record.
        async beforeServing() {
          ownership.know(cluster.image.ownership.owner);
          await ownership.checkBeforeServing();
        },
        stop: () => backup.stop(),
      };
    },
  };
}
