/** The export of topics into Iceberg tables. */

import { LAKE } from '../../admin-api/lake.ts';
import { refuseAll } from '../../admin-api/serve.ts';
import { hasLake } from '../../broker/config/lake-properties.ts';
import type { BrokerCore, BrokerModule } from '../../broker/module.ts';
import type { Lake } from './export/lake.ts';
import { exportHold } from './export-hold.ts';
import { exportedTables } from './exported-tables.ts';
import { lakeCommands } from './lake-commands.ts';
import { lakeFindings } from './lake-findings.ts';
import { LAKE_METRICS } from './lake-metrics.ts';
import type { TopicExportsOptions } from './topic-exports.ts';
import { serveTopicSources } from './topic-source.ts';

const OFF = 'Neither iceberg.warehouse nor iceberg.catalog.uri is set, so no topic is exported';

export type CreateExports = (options: TopicExportsOptions) => Lake;

export function lakeModule(
  core: BrokerCore,
  createExports: CreateExports | undefined,
  others: Pick<TopicExportsOptions, 'recordRefusal' | 'registry'>,
): BrokerModule {
  const { config, cluster, raft } = core;
  const hold = exportHold(core);
  return {
    partitionHooks: hasLake(config) ? { hold } : {},
    start() {
      // Needed even with the export off here: another broker may already export during a rolling restart.
      serveTopicSources(raft, cluster);
      if (createExports === undefined) return { commands: refuseAll(LAKE, OFF) };
      const lake = createExports({ ...core, ...others });
      lake.start();
      const tables = exportedTables(core, lake, hold);
      return {
        commands: lakeCommands(lake),
        metrics: (registry) => LAKE_METRICS.register(registry, tables),
        findings: () => lakeFindings([...tables.exports()]),
        stop: () => lake.stop(),
      };
    },
  };
}
