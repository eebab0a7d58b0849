/** Findings about the placement of replicas and metadata voters. */

import { advise, type Finding } from '../../admin-api/finding.ts';
import { type BrokerId, METADATA_GROUP_ID } from '../../std/brands.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { counted } from '../../std/counted.ts';
import { sizeText } from '../../std/size-text.ts';
import { isMoving, type PartitionPlacement } from '../cluster/metadata/metadata-image.ts';
import { betterRacks } from '../cluster/placement/better-racks.ts';
import { hostCount, hostsOf } from '../cluster/placement/hosts.ts';
import type { MetricSources } from '../metrics/metric-sources.ts';
import { hostFindings } from './host-findings.ts';
import { aboutPartitions, named } from './named.ts';
import { partitionsOn } from './partitions-on.ts';

type Sources = Pick<MetricSources, 'cluster' | 'raft'>;

const SAFE_REPLICAS = 3;

export function* placementFindings(sources: Sources): Generator<Finding> {
  const { image } = sources.cluster;
  const live = new Set(sources.cluster.liveBrokers());
  for (const id of image.brokers.keys()) {
    if (!live.has(id)) yield* waitingMoves(sources, id);
    if (image.drained.has(id)) yield* stuckDrain(sources, id);
  }
  yield* singleVoter(sources);
  yield* singleReplicas(sources);
  yield* unfitCopies(sources);
  yield* crowdedRacks(sources);
  yield* hostFindings(sources);
}

function* unfitCopies({ cluster }: Sources): Generator<Finding> {
  const unfit = [...cluster.partitions()].filter(({ unfitCopyBytes }) => unfitCopyBytes !== undefined);
  const [first] = unfit;
  if (first === undefined) return;
  yield {
    code: 'replica-lacks-space',
    broker: cluster.brokerId,
    severity: 'warning',
    problem: `Broker ${cluster.brokerId} has no room for ${named(unfit.map(({ topic, partition }) => `${topic}-${partition}`))}`,
    cause: `The copy of ${first.topic}-${first.partition} needs at least ${sizeText(first.unfitCopyBytes!)}, which would fill the disk`,
    consequence: 'These replicas stay out of sync, and reassignments to this broker do not finish',
    ...advise(
      'Give it a larger disk, or choose other brokers',
      flotillaCommand('partitions', 'move', { operand: first.topic }, String(first.partition), '--to', 'BROKER,...'),
    ),
  };
}

function* crowdedRacks({ cluster: { image, brokerId, controllerId }, raft }: Sources): Generator<Finding> {
  const racks = new Map([...image.brokers.values()].map((broker) => [broker.brokerId, broker.rack]));
  if (controllerId !== brokerId || [...racks.values()].every((rack) => rack === null)) return;
  const active = [...racks.keys()].filter((id) => raft.isBrokerLive(id) && !image.drained.has(id));
  const names = [...image.topics.values()].flatMap(({ name, partitions }) =>
    partitions
      .filter((each) => !isMoving(each) && betterRacks(each, active, racks, hostsOf(image)) !== undefined)
      .map(({ partition }) => `${name}-${partition}`),
  );
  if (names.length === 0) return;
  yield {
    code: 'racks-uneven',
    severity: 'warning',
    ...aboutPartitions(`${counted(names.length, 'partition')} could be spread over more racks`, names.sort()),
    cause: 'Their replicas were placed while a rack was offline, or by hand',
    consequence: 'Losing one rack would cost them more replicas than necessary, and could take them offline',
    ...advise('Spread them out', 'flotilla rebalance'),
  };
}

function* waitingMoves({ cluster }: Sources, id: BrokerId): Generator<Finding> {
  const names = partitionsOn(cluster.image, id, (each) => mayMoveTo(each, id));
  if (names.length === 0) return;
  yield {
    code: 'move-waits',
    broker: id,
    severity: 'warning',
    ...aboutPartitions(`${counted(names.length, 'partition')} cannot move to broker ${id}`, names),
    cause: `Broker ${id} is offline`,
    consequence: 'They stay on their current brokers, and may hold up other reassignments for auto.replace.after.ms',
    ...advise('Start it, or reassign them to other brokers', `flotilla drain ${id}`),
  };
}

/** A new disk has no `movedFrom`. Nor has a move at an old feature level, whose target may be any of the replicas. */
function mayMoveTo({ movedFrom, removing, replicas }: PartitionPlacement, id: BrokerId): boolean {
  if (movedFrom !== undefined) return !movedFrom.includes(id);
  return removing.some(({ brokerId }) => brokerId === id || replicas.every((each) => each.brokerId !== brokerId));
}

/** A host whose brokers are all drained is one finding, about its first broker. */
function* stuckDrain({ cluster: { image } }: Sources, id: BrokerId): Generator<Finding> {
  const hosts = hostsOf(image);
  const host = hosts.wholeHostOf(id, (each) => image.drained.has(each));
  const drained = host?.brokers ?? [id];
  if (drained[0] !== id) return;
  const others = hosts.count([...image.brokers.keys()].filter((each) => !image.drained.has(each)));
  const names = drained.flatMap((each) => partitionsOn(image, each, ({ replicas }) => replicas.length > others));
  if (names.length === 0) return;
  const subject = host === undefined ? `Broker ${id}` : `Host ${host.name}`;
  yield {
    code: 'drain-stuck',
    broker: id,
    severity: 'warning',
    ...aboutPartitions(`${subject} is being drained, but still has ${counted(names.length, 'partition')}`, names),
    cause: `${names.length === 1 ? 'It has' : 'They have'} more replicas than the ${counted(others, hosts.areShared ? 'host' : 'broker')} left`,
    consequence: 'The drain never finishes',
    ...advise(
      hosts.areShared ? 'Start a broker on one more host, or' : 'Start one more broker, or',
      flotillaCommand('undrain', ...(host === undefined ? [id] : ['--host', host.name])),
    ),
  };
}

/** Some client libraries ignore the default replication factor. Internal topics get more replicas automatically. */
function* singleReplicas({ cluster: { image, brokerId, controllerId } }: Sources): Generator<Finding> {
  const active = [...image.brokers.keys()].filter((id) => !image.drained.has(id));
  if (controllerId !== brokerId || hostsOf(image).count(active) < SAFE_REPLICAS) return;
  const found = [...image.topics.values()].flatMap(({ name, partitions, isInternal }) => {
    const single = partitions.find((each) => each.replicas.length === 1 && !isMoving(each));
    return single === undefined || isInternal ? [] : [{ name, single }];
  });
  if (found.length === 0) return;
  const { name, single } = found[0]!;
  const to = hostsOf(image)
    .onePerHost([single.replicas[0]!.brokerId, ...active])
    .slice(0, SAFE_REPLICAS)
    .join(',');
  yield {
    code: 'single-replica',
    severity: 'warning',
    problem: `${counted(found.length, 'topic')} with only one replica: ${named(found.map((each) => each.name))}`,
    cause: `${found.length === 1 ? 'It was' : 'They were'} created with replication factor 1, as some client libraries do, or before the cluster grew`,
    consequence: 'Each partition is offline while its broker is, and its records are lost with that disk',
    ...advise(
      'Give each partition more replicas, for example',
      flotillaCommand('partitions', 'move', { operand: name }, single.partition, '--to', to),
    ),
  };
}

function* singleVoter({ cluster, raft }: Sources): Generator<Finding> {
  const voters = raft.get(METADATA_GROUP_ID)?.membership.voters;
  if (voters?.length !== 1 || hostCount(cluster.image) < 2) return;
  const unit = hostsOf(cluster.image).areShared ? 'hosts' : 'brokers';
  const [drained] = cluster.image.drained;
  yield {
    code: 'single-voter',
    severity: 'notice',
    problem: `Broker ${voters[0]!.brokerId} is the only metadata voter`,
    cause: `It formed or recovered the cluster alone, and voters are added only when three ${unit} are running and not drained`,
    consequence: 'If its disk is lost, the metadata is lost',
    remedy: `Add ${unit} until three are running${drained === undefined ? '' : `, and undrain broker ${drained}`}`,
  };
}
