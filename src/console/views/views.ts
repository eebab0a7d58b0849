import { accessView } from './access-view.ts';
import { brokersView } from './brokers-view.ts';
import { clusterView } from './cluster-view.ts';
import { findJobsView } from './find-jobs-view.ts';
import { groupView } from './group-view.ts';
import { groupsView } from './groups-view.ts';
import { jobsView } from './jobs-view.ts';
import { lakeView } from './lake-view.ts';
import { messagesView } from './messages-view.ts';
import { mirrorView } from './mirror-view.ts';
import { overviewView } from './overview-view.ts';
import { problemsView } from './problems-view.ts';
import { schedulesView } from './schedules-view.ts';
import { schemasView } from './schemas-view.ts';
import { subjectView } from './subject-view.ts';
import { topicView } from './topic-view.ts';
import { topicsView } from './topics-view.ts';
import { transactionsView } from './transactions-view.ts';
import type { View } from './view.ts';

/** Keyed by page name. */
export const VIEWS = {
  overview: { data: overviewView },
  problems: { data: problemsView },
  topics: { data: topicsView },
  topic: { data: topicView },
  messages: { data: messagesView },
  schemas: { data: schemasView },
  subject: { data: subjectView },
  groups: { data: groupsView },
  group: { data: groupView },
  jobs: { data: jobsView },
  'find-jobs': { data: findJobsView },
  schedules: { data: schedulesView },
  transactions: { data: transactionsView },
  brokers: { data: brokersView },
  cluster: { data: clusterView, everyMs: 1000 },
  lake: { data: lakeView },
  mirror: { data: mirrorView },
  access: { data: accessView },
} satisfies Record<string, View>;

export type PageName = keyof typeof VIEWS;
export type DataOf<Name extends PageName> = Awaited<ReturnType<(typeof VIEWS)[Name]['data']>>;

export function viewOf(page: string): View | undefined {
  return Object.hasOwn(VIEWS, page) ? VIEWS[page as PageName] : undefined;
}
