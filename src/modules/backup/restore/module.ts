import type { BrokerCore, BrokerModule } from '../../../broker/module.ts';
import type { OpenStore } from '../../../std/object-store.ts';
import { Pace } from '../../../std/pace.ts';
import type { GroupCoordinator } from '../../groups/group-coordinator.ts';
import type { RemoteStorage } from '../remote-storage.ts';
import { restoreFindings } from './restore-findings.ts';
import { RestoreSource } from './restore-source.ts';
import { Restores } from './restores.ts';
import { StalledReplicas } from './stalled-replicas.ts';
import { UncopiedRecords } from './uncopied-records.ts';

/** Restores a cluster or a topic from a backup. `remote` is this cluster's own backup, if it has one. */
export function restoreModule(
  core: BrokerCore,
  openStore: OpenStore,
  remote: RemoteStorage | undefined,
  groups: GroupCoordinator,
): BrokerModule {
  const { config, environment, cluster } = core;
  const stalled = new StalledReplicas(() => core.partitions.replicas());
  const records = new UncopiedRecords({
    stalled,
    environment,
    cacheBytes: config['remote.fetch.cache.bytes'],
    pace: new Pace(environment, config['remote.log.manager.fetch.max.bytes.per.second']),
  });
  const source = new RestoreSource({ openStore, records, stalled, image: () => cluster.image });
  cluster.onImageChanged(() => source.forget());
  return {
    partitionHooks: { backups: source, readInitialState: (partition) => source.read(partition) },
    memoryPools: () => [records.memoryPool],
    start() {
      const restores = new Restores({
        ...core,
        openStore,
        groups,
        source,
        stalled,
        isBackedUp: (partitions) => remote === undefined || remote.backup?.hasWhole(partitions) === true,
      });
      cluster.onImageChanged(() => restores.start());
      restores.start();
      return {
        commands: restores.commands,
        findings: () => restoreFindings(cluster, stalled.list()),
        stop: () => restores.stop(),
      };
    },
  };
}
