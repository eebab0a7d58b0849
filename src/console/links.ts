/** Page URLs. Names go in the query string, because a group can have any name, even `..`. */
export type Query = Readonly<Record<string, string | undefined>>;

interface Place {
  readonly topic: string;
  readonly partition: number;
}

export function link(page: string, query: Readonly<Record<string, string | number | undefined>> = {}): string {
  const search = new URLSearchParams();
  for (const [key, value] of Object.entries(query))
    if (value !== undefined && value !== '') search.set(key, `${value}`);
  return `/${page === 'overview' ? '' : page}${search.size === 0 ? '' : `?${search}`}`;
}

export function parseLink(href: string): { page: string; query: Query } {
  const { pathname, searchParams } = new URL(href, 'http://console');
  return { page: pathname.slice(1) || 'overview', query: Object.fromEntries(searchParams) };
}

export const topicLink = (name: string): string => link('topic', { name });
export const groupLink = (name: string): string => link('group', { name });
export const jobsLink = (name: string, state: string, filter: Query = {}): string =>
  link('jobs', { name, state, ...filter });

export function recordLink({ topic, partition }: Place, offset: number): string {
  return link('messages', { topic, partition, from: 'offset', at: offset });
}

/** Links to a dry run that moves the group past the record at `offset`. */
export function skipLink(name: string, { topic, partition }: Place, offset: number): string {
  return `${link('group', { name, topic, partition, skip: offset })}#reset`;
}

/** Whether the page at `current` already shows what `href` leads to. It may have further parameters. */
export function isAt(current: string, href: string): boolean {
  const here = parseLink(current);
  const { page, query } = parseLink(href);
  return page === here.page && Object.entries(query).every(([key, value]) => here.query[key] === value);
}
