/** Findings about replicas and metadata voters that share a host, which only a changed broker.host can cause. */

import { type Advice, advise, type Finding } from '../../admin-api/finding.ts';
import { METADATA_GROUP_ID } from '../../std/brands.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { counted } from '../../std/counted.ts';
import { brokersOf, type MetadataImage } from '../cluster/metadata/metadata-image.ts';
import { type CrowdedPartition, crowdedPartitions } from '../cluster/placement/crowded-partitions.ts';
import { hostsOf } from '../cluster/placement/hosts.ts';
import type { MetricSources } from '../metrics/metric-sources.ts';
import { aboutPartitions, named } from './named.ts';

const CAUSE = 'A broker registered another broker.host after it had been chosen';
const CORRECT = 'If broker.host is wrong, correct it and restart the broker';

export function* hostFindings({ cluster, raft }: Pick<MetricSources, 'cluster' | 'raft'>): Generator<Finding> {
  const { image, brokerId, controllerId } = cluster;
  if (controllerId !== brokerId) return;
  const hosts = hostsOf(image);
  const usable = hosts.count(cluster.liveBrokers().filter((id) => !image.drained.has(id)));
  const crowded = crowdedPartitions(image);
  if (crowded.length > 0) {
    const names = crowded.map(({ topic, placement }) => `${topic}-${placement.partition}`).sort();
    const where = named([...new Set(crowded.map(({ host }) => host))].sort());
    yield {
      code: 'replicas-share-host',
      severity: 'warning',
      ...aboutPartitions(
        `${counted(names.length, 'partition has', 'partitions have')} several replicas on one host (${where})`,
        names,
      ),
      cause: CAUSE,
      consequence: 'Losing that host could take them offline, or lose their records',
      ...replicaAdvice(image, crowded, usable),
    };
  }
  const voters = raft.get(METADATA_GROUP_ID)?.membership.voters.map((voter) => voter.brokerId) ?? [];
  const shared = hosts.sharedBy(voters);
  if (shared === undefined) return;
  yield {
    code: 'voters-share-host',
    severity: 'warning',
    problem: `Metadata voters ${shared.brokers.join(', ')} are on one host (${shared.name})`,
    cause: CAUSE,
    consequence: 'Losing that host could leave the cluster without a controller',
    remedy: `${CORRECT}. Otherwise the vote moves by itself as soon as a broker runs on a host that has none`,
  };
}

function replicaAdvice(image: MetadataImage, crowded: readonly CrowdedPartition[], usableHosts: number): Advice {
  const stuck = crowded.find(({ placement }) => placement.replicas.length > usableHosts);
  if (stuck === undefined) return { remedy: `${CORRECT}. Otherwise wait: the controller is moving them apart` };
  const to = hostsOf(image).onePerHost(brokersOf(stuck.placement)).join(',');
  return advise(
    `${CORRECT}. Otherwise start a broker on another host, and they move there. Or keep fewer replicas, for example`,
    flotillaCommand('partitions', 'move', { operand: stuck.topic }, stuck.placement.partition, '--to', to),
  );
}
