/** The capabilities of a broker, in the order in which they start. */

import type { BrokerCore, BrokerModule } from '../broker/module.ts';
import { backupModule } from '../modules/backup/module.ts';
import type { RemoteStorage } from '../modules/backup/remote-storage.ts';
import { restoreModule } from '../modules/backup/restore/module.ts';
import { groupsModule } from '../modules/groups/module.ts';
import type { CreateExports } from '../modules/lake/module.ts';
import { lakeModule } from '../modules/lake/module.ts';
import { mirrorModule } from '../modules/mirror/module.ts';
import { jobIdsModule } from '../modules/queues/job-ids/module.ts';
import { queuesModule } from '../modules/queues/module.ts';
import { schedulesModule } from '../modules/queues/schedules/module.ts';
import { type CreateRegistry, schemaRegistryModule } from '../modules/schema-registry/module.ts';
import { tierModule } from '../modules/tier/module.ts';
import { transactionsModule } from '../modules/transactions/module.ts';
import type { OpenStore } from '../std/object-store.ts';

/** The code of the export, remote storage and the schema registry is loaded only if the configuration turns them on. */
export interface ModuleOptions {
  readonly openStore: OpenStore;
  readonly createExports?: CreateExports | undefined;
  readonly createRegistry?: CreateRegistry | undefined;
  readonly createRemoteStorage?: ((core: BrokerCore) => RemoteStorage) | undefined;
}

export function createModules(
  core: BrokerCore,
  { openStore, createExports, createRegistry, createRemoteStorage }: ModuleOptions,
): BrokerModule[] {
  const groups = groupsModule(core);
  const remote = createRemoteStorage?.(core);
  const registry = schemaRegistryModule(core, createRegistry);
  const recordRefusal = (): string | undefined => remote?.ownership.refusal;
  const transactions = transactionsModule(core, groups.coordinator);
  const queues = queuesModule(core, groups.coordinator, recordRefusal);
  return [
    groups,
    transactions,
    queues,
    jobIdsModule(core, queues.shares),
    schedulesModule(core, recordRefusal),
    restoreModule(core, openStore, remote, groups.coordinator),
    registry,
    mirrorModule(core),
    lakeModule(core, createExports, { recordRefusal, registry: registry.client }),
    tierModule(core, remote?.tier),
    backupModule(core, openStore, remote),
  ];
}
