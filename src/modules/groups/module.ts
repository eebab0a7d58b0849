import type { BrokerCore, BrokerModule } from '../../broker/module.ts';
import { GroupCoordinator } from './group-coordinator.ts';
import { groupFindings } from './group-findings.ts';
import { GROUP_METRICS } from './group-metrics.ts';
import { groupHandlers } from './handlers/group-handlers.ts';

/** Consumer groups and their committed offsets. */
export function groupsModule(core: BrokerCore): BrokerModule & { readonly coordinator: GroupCoordinator } {
  const coordinator = new GroupCoordinator(core);
  return {
    coordinator,
    start: () => ({
      handlers: () => groupHandlers(coordinator, core.audit),
      metrics: (registry) => GROUP_METRICS.register(registry, coordinator),
      limits: coordinator.limits,
      findings: () => groupFindings(coordinator),
    }),
  };
}
