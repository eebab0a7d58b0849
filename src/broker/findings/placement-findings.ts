/** What keeps partitions and votes from being where they should be. */
import { type BrokerId, METADATA_GROUP_ID } from '../../std/brands.ts';
import { isMoving } from '../cluster/is-moving.ts';
import type { MetricSources } from '../metrics/metric-sources.ts';
import { counted, type Finding, named } from './finding.ts';
import { partitionsOn } from './partitions-on.ts';

type Sources = Pick<MetricSources, 'cluster' | 'groups'>;

export function* placementFindings(sources: Sources): Generator<Finding> {
  const { image } = sources.cluster;
  const live = new Set(sources.cluster.liveBrokers());
  for (const id of image.brokers.keys()) {
    if (!live.has(id)) yield* waitingMoves(sources, id);
    if (image.drained.has(id)) yield* stuckDrain(sources, id);
  }
  yield* singleVoter(sources);
}

function* waitingMoves({ cluster }: Sources, id: BrokerId): Generator<Finding> {
  const names = partitionsOn(cluster.image, id, (each) => isMoving(each) && each.movedFrom?.includes(id) !== true);
  if (names.length === 0) return;
  yield {
    code: 'move-waits',
    severity: 'warning',
    problem: `${counted(names.length, 'partition')} can not move to broker ${id}: ${named(names)}`,
    cause: `Broker ${id} is away`,
    consequence: 'They go on where they are, and other moves may wait behind them until auto.replace.after.ms is over',
    remedy: `Start it, or send them elsewhere: flotilla drain ${id}`,
  };
}

function* stuckDrain({ cluster: { image } }: Sources, id: BrokerId): Generator<Finding> {
  const others = image.brokers.size - image.drained.size;
  const names = partitionsOn(image, id, ({ replicas }) => replicas.length > others);
  if (names.length === 0) return;
  yield {
    code: 'drain-stuck',
    severity: 'warning',
    problem: `Broker ${id} is drained, but keeps ${counted(names.length, 'partition')}: ${named(names)}`,
    cause: `They have more replicas than the ${counted(others, 'broker')} left`,
    consequence: 'It never becomes empty',
    remedy: `Start one more broker, or: flotilla undrain ${id}`,
  };
}

function* singleVoter({ cluster, groups }: Sources): Generator<Finding> {
  const voters = groups.get(METADATA_GROUP_ID)?.membership.voters;
  if (voters?.length !== 1 || cluster.image.brokers.size < 2) return;
  yield {
    code: 'single-voter',
    severity: 'notice',
    problem: `Only broker ${voters[0]!.brokerId} votes on the metadata of the cluster`,
    cause: 'It formed the cluster alone, and three brokers are needed to share the vote',
    consequence: 'If its disk is lost, the metadata is lost',
    remedy: 'Start a third broker',
  };
}
