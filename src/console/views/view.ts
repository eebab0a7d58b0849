import type { Context } from '../context.ts';
import type { Query } from '../links.ts';
import type { Picture } from '../watch/cluster-watch.ts';

export interface ViewContext extends Context, Picture {
  readonly query: Query;
}

export interface View {
  /** The data of a page, made after each look. What it throws is shown in place of the page, or above its last data. */
  data(context: ViewContext): object | Promise<object>;
  /** For a page that asks brokers itself, and more often. */
  readonly everyMs?: number;
}
