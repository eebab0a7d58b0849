import type { Context } from '../context.ts';
import type { Span } from '../records/search-records.ts';

export interface Readers {
  readonly groups: readonly string[];
  /** False if there may be others. */
  readonly isComplete: boolean;
}

/** The groups of a topic that have not read all of the spans, whether they run or not. */
export function unreadBy(topic: string, spans: readonly Span[], { watch: { picture, outage } }: Context): Readers {
  const groups = [...(picture?.history.groups ?? [])].filter(([, { positions, uncommitted }]) => {
    const own = [...positions, ...uncommitted].filter((each) => each.topic === topic);
    const next = new Map(own.map((each) => [each.partition, each.next]));
    return next.size > 0 && spans.some(({ partition, from, to }) => Math.max(from, next.get(partition) ?? 0) < to);
  });
  return { groups: groups.map(([name]) => name), isComplete: picture?.look.mayLackGroups === false && !outage };
}
