/** What only some plans have, by name. `--require` and the canaries select seeds with these names. */
import { CLUSTER_FAULTS, type ClusterFault, type ClusterPlan } from './cluster-plan.ts';
import { HELD_FAULT_NAMES, type HeldFaultName } from './progress/held-faults.ts';

export const FEATURES = {
  lake: ({ lake }) => lake !== undefined,
  catalog: ({ lake }) => lake?.hasCatalog === true,
  nessie: ({ lake }) => lake?.catalogKind === 'Nessie',
  olderTags: ({ lake }) => lake?.catalogKind === 'upgrading',
  json: ({ lake }) => lake?.mode === 'json',
  backup: ({ backup }) => backup !== undefined,
  tier: ({ tier }) => tier !== undefined,
  transactions: ({ transactions, combined }) => transactions !== undefined || combined?.hasTransactions === true,
  compaction: ({ compaction, combined }) => (compaction ?? combined) !== undefined,
  retention: ({ trims }) => trims,
  acls: ({ users }) => users !== undefined,
  quota: ({ users }) => users?.quota !== undefined,
  sasl: ({ hasLogins }) => hasLogins,
  fleet: ({ fleet }) => fleet !== undefined,
  queues: ({ queues }) => queues !== undefined,
  worker: ({ queues }) => queues?.hasWorker === true,
  delays: ({ queues }) => queues?.delays !== undefined,
  jobIds: ({ queues }) => queues?.delays?.idsSeed !== undefined,
  operator: ({ queues }) => queues?.hasOperator === true && queues.rules.deadLetters !== 'none',
  keyOrder: ({ queues }) => queues?.rules.ordersByKey === true,
  groupLimits: ({ queues }) => queues?.limits !== undefined,
  kafkajs: ({ kafkajs }) => kafkajs !== undefined,
  mirror: ({ mirror }) => mirror !== undefined,
  careless: ({ endsCarelessly }) => endsCarelessly,
  largeData: ({ endsWithLargeData }) => endsWithLargeData,
  fetchSessions: ({ fetch }) => fetch !== undefined,
  schemas: ({ hasRegistry }) => hasRegistry,
  'wal.dir': ({ properties, faults }) => 'wal.dir' in properties || faults.includes('moveWal'),
  kept: ({ kept, properties }) => kept !== undefined && !('wal.dir' in properties),
  largeRecords: ({ largeRecordBytes }) => largeRecordBytes > 0,
  calm: ({ calmMs }) => calmMs > 0,
} satisfies Record<string, (plan: ClusterPlan) => boolean>;

export type Feature = keyof typeof FEATURES | ClusterFault | `held.${HeldFaultName}`;
export const FEATURE_NAMES: readonly string[] = [
  ...Object.keys(FEATURES),
  ...CLUSTER_FAULTS,
  ...HELD_FAULT_NAMES.map((name) => `held.${name}`),
];

export function featuresOf(plan: ClusterPlan): ReadonlySet<string> {
  const features = Object.entries(FEATURES).flatMap(([name, has]) => (has(plan) ? name : []));
  return new Set([...features, ...plan.faults, ...(plan.heldFault === undefined ? [] : [`held.${plan.heldFault}`])]);
}
