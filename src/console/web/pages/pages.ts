import type { FunctionComponent } from 'preact';
import type { PageName } from '../../views/views.ts';
import { Brokers } from './brokers.tsx';
import { Cluster } from './cluster.tsx';
import { FindJobs } from './find-jobs.tsx';
import { Group } from './group.tsx';
import { Groups } from './groups.tsx';
import { Jobs } from './jobs.tsx';
import { Messages } from './messages.tsx';
import { onDemand } from './on-demand.tsx';
import { Overview } from './overview.tsx';
import type { PageProps } from './page-props.ts';
import { Problems } from './problems.tsx';
import { Schedules } from './schedules.tsx';
import { Schemas } from './schemas.tsx';
import { Subject } from './subject.tsx';
import { Topic } from './topic.tsx';
import { Topics } from './topics.tsx';
import { Transactions } from './transactions.tsx';

export interface Page<Name extends PageName> {
  readonly title: string;
  readonly View: FunctionComponent<PageProps<Name>>;
  /** Its section in the navigation, and the letter that opens it after `g`. */
  readonly rail?: { readonly section: number; readonly letter: string };
  /** The navigation entry to highlight instead. */
  readonly under?: PageName;
  /** The layout of the loading skeleton. */
  readonly hasColumns?: boolean;
}

const Access = onDemand(async () => (await import('./access.tsx')).Access);
const Lake = onDemand(async () => (await import('./lake.tsx')).Lake);
const Mirror = onDemand(async () => (await import('./mirror.tsx')).Mirror);

export const PAGES: { readonly [Name in PageName]: Page<Name> } = {
  overview: { title: 'Overview', View: Overview, rail: { section: 1, letter: 'o' }, hasColumns: true },
  problems: { title: 'Problems', View: Problems, rail: { section: 1, letter: 'p' } },
  topics: { title: 'Topics', View: Topics, rail: { section: 2, letter: 't' } },
  topic: { title: 'Topic', View: Topic, under: 'topics', hasColumns: true },
  messages: { title: 'Messages', View: Messages, rail: { section: 2, letter: 'm' } },
  schemas: { title: 'Schemas', View: Schemas, rail: { section: 2, letter: 's' } },
  subject: { title: 'Subject', View: Subject, under: 'schemas' },
  groups: { title: 'Groups', View: Groups, rail: { section: 2, letter: 'r' } },
  group: { title: 'Group', View: Group, under: 'groups', hasColumns: true },
  jobs: { title: 'Jobs', View: Jobs, under: 'groups' },
  'find-jobs': { title: 'Find a job', View: FindJobs, under: 'groups' },
  schedules: { title: 'Schedules', View: Schedules, rail: { section: 2, letter: 'e' } },
  transactions: { title: 'Transactions', View: Transactions, rail: { section: 2, letter: 'x' } },
  brokers: { title: 'Brokers', View: Brokers, rail: { section: 3, letter: 'b' } },
  cluster: { title: 'Cluster', View: Cluster, rail: { section: 3, letter: 'c' }, hasColumns: true },
  lake: { title: 'Lake and tiering', View: Lake, rail: { section: 3, letter: 'l' } },
  mirror: { title: 'Mirror', View: Mirror, rail: { section: 3, letter: 'i' } },
  access: { title: 'Access', View: Access, rail: { section: 4, letter: 'a' } },
};

export const RAIL = Object.entries(PAGES).flatMap(([page, { title, rail }]) =>
  rail ? [{ page, title, ...rail }] : [],
);
