import type { Context } from '../context.ts';
import type { Query } from '../links.ts';
import type { ClusterSnapshot } from '../watch/cluster-watch.ts';

export interface ViewContext extends Context, ClusterSnapshot {
  readonly query: Query;
}

export interface View {
  /** Computes the page's data after each poll. An error is shown instead of the page, or above its last data. */
  data(context: ViewContext): object | Promise<object>;
  /** A shorter refresh interval, for a page that queries brokers itself. */
  readonly everyMs?: number;
}
