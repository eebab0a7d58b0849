/** Shows how far long work has come, and names work that starts over or stands still. */
import type { Finding } from '../../admin-api/finding.ts';
import { counted } from '../../std/counted.ts';
import type { LongWork } from '../../std/long-work.ts';
import { sizeText } from '../../std/size-text.ts';
import type { MetricSources } from '../metrics/metric-sources.ts';
import { aboutPartitions } from './named.ts';

const LONG_MS = 10_000;
const IDLE_MS_MAX = 120_000;
const RESTARTS_MAX = 1;

export interface WorkKind {
  /** As in "Broker 1 is copying 2 partitions". */
  readonly doing: string;
  /** What holds until the work is done. */
  readonly consequence: string;
  /** How to speed it up. */
  readonly faster: string;
  /** What to check if it is stuck. */
  readonly unstick: string;
}

const COPY: WorkKind = {
  doing: 'copying',
  consequence: 'A replica is not in sync until its copy is complete',
  faster: 'Wait, or raise the limit of flotilla cluster throttle if one is set',
  unstick:
    "Check that their leaders are running and reach this broker. A leader's log has the reason of each failed transfer",
};

const COMPACTION: WorkKind = {
  doing: 'compacting',
  consequence: 'Superseded values stay readable meanwhile',
  faster: 'Wait, or raise log.cleaner.io.max.bytes.per.second and log.cleaner.dedupe.buffer.size',
  unstick: "The broker's log has the reason of each failed compaction",
};

export function* replicaWorkFindings({
  cluster,
  cleaner,
}: Pick<MetricSources, 'cluster' | 'cleaner'>): Generator<Finding> {
  const copies = [...cluster.partitions()].flatMap(({ topic, partition, incomingCopy }) =>
    incomingCopy === undefined ? [] : { ...incomingCopy, name: `${topic}-${partition}` },
  );
  yield* longWorkFindings(cluster.brokerId, COPY, copies);
  yield* longWorkFindings(cluster.brokerId, COMPACTION, cleaner()?.work ?? []);
}

export function* longWorkFindings(broker: number, kind: WorkKind, work: readonly LongWork[]): Generator<Finding> {
  const stuck = work.filter(isStuck);
  const running = work.filter((each) => each.ageMs >= LONG_MS && !isStuck(each));
  const { doing, consequence } = kind;
  if (stuck.length > 0) {
    const { idleMs, restarts } = stuck[0]!;
    const how =
      restarts > RESTARTS_MAX
        ? `has started over ${restarts} times`
        : `has not moved for ${Math.floor(idleMs / 60_000)} min`;
    yield {
      code: 'work-stuck',
      severity: 'warning',
      activity: doing,
      broker,
      ...about(`Broker ${broker} is stuck ${doing}`, stuck),
      cause: `${progressOf(stuck[0]!)}, and ${how}`,
      consequence,
      remedy: kind.unstick,
    };
  }
  if (running.length === 0) return;
  yield {
    code: 'work-running',
    severity: 'notice',
    activity: doing,
    broker,
    ...about(`Broker ${broker} is ${doing}`, running),
    cause: running.slice(0, 3).map(progressOf).join('. '),
    consequence,
    remedy: kind.faster,
  };
}

function isStuck({ idleMs, restarts }: LongWork): boolean {
  return idleMs > IDLE_MS_MAX || restarts > RESTARTS_MAX;
}

function about(start: string, work: readonly LongWork[]): ReturnType<typeof aboutPartitions> {
  const names = work.map(({ name }) => name);
  return aboutPartitions(`${start} ${counted(names.length, 'partition')}`, names);
}

function progressOf({ name, doneBytes, totalBytes }: LongWork): string {
  return `${name} is at ${sizeText(doneBytes)}${totalBytes === undefined ? '' : ` of ${sizeText(totalBytes)}`}`;
}
