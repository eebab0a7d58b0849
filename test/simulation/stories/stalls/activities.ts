/** What has to keep moving in a {@link BusyStage}, and the findings that explain it when it does not. */
import { isMoving } from '../../../../src/broker/cluster/metadata/metadata-image.ts';
import type { PartitionStateMachine } from '../../../../src/broker/partition/partition-state-machine.ts';
import { newestImage } from '../../cluster/node-image.ts';
import { type BusyStage, TOPICS, type Topic } from './busy-stage.ts';

export interface Activity {
  readonly name: string;
  /** Grows while it moves. Undefined: there is nothing to do. */
  readonly progress: number | undefined;
  /** It has no work while this other activity stands still. */
  readonly fedBy?: string;
  readonly explainedBy: readonly string[];
}

const NO_QUORUM = ['no-leader', 'majority-lost'];
const DISK = ['disk-full', 'disk-stalled'];

export function activitiesOf({ cluster, backup, acknowledged }: BusyStage): Activity[] {
  const topics = Object.keys(TOPICS) as Topic[];
  const writes = (topic: Topic): string => `writing to ${topic}`;
  const furthest = (topic: Topic, offset: (machine: PartitionStateMachine) => number | undefined) => ({
    progress: Math.max(0, ...cluster.machinesOf(topic).map((machine) => offset(machine) ?? 0)),
    fedBy: writes(topic),
  });
  const points = backup.bucket.keys().map((key) => Number(/points\/(\d+)/.exec(key)?.[1] ?? 0));
  const placements = [...(newestImage(cluster.nodes)?.topics.values() ?? [])].flatMap(({ partitions }) => partitions);
  return [
    ...topics.map((topic) => ({
      name: writes(topic),
      progress: acknowledged.get(topic) ?? 0,
      explainedBy: [...NO_QUORUM, 'too-few-replicas', ...DISK],
    })),
    ...topics.flatMap((topic) =>
      cluster.nodes.map((node) => ({
        name: `replicating ${topic} to broker ${node.brokerId}`,
        progress: cluster.replicaOf(node, topic)?.appliedIndex,
        fedBy: writes(topic),
        explainedBy: ['replicas-behind', 'next-failure-stops-writes', 'broker-away', 'replica-lacks-space', ...DISK],
      })),
    ),
    {
      name: 'tiering',
      ...furthest('tiered', ({ tier }) => tier.endOffset),
      explainedBy: ['bucket-away', 'bucket-full'],
    },
    {
      name: 'export',
      ...furthest('exported', ({ exportedOffset }) => exportedOffset),
      explainedBy: ['export-failing'],
    },
    {
      name: 'compaction',
      ...furthest('compacted', ({ compactedTo }) => compactedTo),
      explainedBy: ['compaction-lacks-space', 'backup-old'],
    },
    { name: 'retention', ...furthest('trimmed', ({ log }) => log.startOffset), explainedBy: ['backup-old'] },
    {
      name: 'backup',
      progress: Math.max(...points),
      fedBy: writes('trimmed'),
      explainedBy: ['backup-old', 'no-controller'],
    },
    {
      name: 'a reassignment',
      progress: placements.some(isMoving) ? 0 : undefined,
      explainedBy: ['move-waits', 'replica-lacks-space', 'no-controller', ...NO_QUORUM, ...DISK],
    },
  ];
}
