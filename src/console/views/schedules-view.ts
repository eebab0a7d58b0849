import type { ViewContext } from './view.ts';

interface SchedulesData {
  readonly atMs: number;
  readonly isFlotilla: boolean;
  readonly topics: readonly string[];
}

/** The page fetches the schedules itself, so that a slow leader does not hold up its frames. */
export function schedulesView({ look: { atMs, isFlotilla, topics } }: ViewContext): SchedulesData {
  const names = [...topics.values()].flatMap(({ name, isInternal }) => (isInternal ? [] : name));
  return { atMs, isFlotilla, topics: names.sort() };
}
