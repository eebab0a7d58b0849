import { MIRROR, type MirrorStatus } from '../../admin-api/mirror.ts';
import { serve } from '../../admin-api/serve.ts';
import { isController } from '../../broker/cluster/cluster.ts';
import type { BrokerCore, BrokerModule } from '../../broker/module.ts';
import { METADATA_GROUP_ID } from '../../std/brands.ts';
import { mirrorFindings } from './mirror-findings.ts';
import { MIRROR_METRICS } from './mirror-metrics.ts';
import { MirrorReports } from './mirror-reports.ts';

/** Shows how far the mirrors are. They run in client/mirror, outside the brokers. */
export function mirrorModule({ cluster, raft, environment }: BrokerCore): BrokerModule {
  const reports = new MirrorReports(environment.clock, () => cluster.image);
  const rules = { isHere: () => isController(raft) };
  function status(): MirrorStatus {
    if (isController(raft)) return reports.status();
    reports.clear();
    return { topics: [], groups: [] };
  }
  const report = serve(
    MIRROR.report,
    ({ topics, groups }) => {
      reports.note(topics, groups);
      return {};
    },
    rules,
  );
  return {
    start() {
      // A new controller counts the mirrors' silence from now.
      raft.onLeadersChanged((changed) => [...changed].includes(METADATA_GROUP_ID) && status());
      status();
      return {
        commands: [report, serve(MIRROR.status, status, rules)],
        metrics: (registry) => MIRROR_METRICS.register(registry, () => status().topics),
        findings: () => mirrorFindings(status()),
      };
    },
  };
}
