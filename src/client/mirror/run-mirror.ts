/** A running mirror. Its tasks repeat on their own, so that a slow one holds up no other. */

import {
  type GroupReport,
  MIRROR,
  type MirrorProblem,
  mirrorProblem,
  type TopicReport,
} from '../../admin-api/mirror.ts';
import { messageOf } from '../../std/message-of.ts';
import { runCommand } from '../admin/run-command.ts';
import { addressOf, type Endpoint } from '../kafka-client.ts';
import { type Clusters, expectMirrors, expectTwoClusters } from './clusters.ts';
import { MirroredAcls } from './mirrored-acls.ts';
import { MirroredGroups } from './mirrored-groups.ts';
import { MirroredTopics } from './mirrored-topics.ts';
import { PartitionKeeper } from './partition-keeper.ts';

const EVERY_MS = { copies: 250, bounds: 1000, report: 1000, groups: 2000, topics: 5000, acls: 10_000, schemas: 10_000 };
export const SCHEMAS_FAIL = 'The schemas cannot be copied';
const SCHEMAS_REMEDY = 'Until that is resolved, records may be decoded wrongly here';
export type MirrorTask = keyof typeof EVERY_MS;

export interface MirrorReport {
  readonly topics: readonly TopicReport[];
  readonly groups: readonly GroupReport[];
  /** What is not copied, and does not stop a topic. */
  readonly notes: readonly string[];
}

export interface MirrorOptions {
  readonly servers: readonly Endpoint[];
  readonly signal: AbortSignal;
  hasTopic(topic: string): boolean;
  hasGroup(group: string): boolean;
  /** Such a topic goes on although the source has deleted or compacted what it lacks. */
  acceptsLoss(topic: string): boolean;
  readonly copiesAcls?: boolean | undefined;
  /** Copies the schemas that are new, and returns what it has left out. */
  readonly copySchemas?: (() => Promise<readonly string[]>) | undefined;
  onReport(report: MirrorReport): void;
  /** Called after each run of a task. A task that has failed is repeated as usual. */
  onTask(task: MirrorTask, error: Error | undefined): void;
}

/** Resolves once the signal has fired. The caller then closes the clients, which ends the requests that are left. */
export async function runMirror(clusters: Clusters, options: MirrorOptions): Promise<void> {
  const { target } = clusters;
  const { signal } = options;
  await expectMirrors(target);
  await expectTwoClusters(clusters);
  const topics = new MirroredTopics(clusters, options.hasTopic, options.servers.map(addressOf).join());
  const groups = new MirroredGroups(clusters, topics.byName, options);
  const notes = { acls: [] as readonly string[], schemas: [] as readonly string[] };
  let schemaProblem: MirrorProblem | null = null;
  async function copySchemas(): Promise<void> {
    try {
      notes.schemas = (await options.copySchemas?.()) ?? [];
      schemaProblem = null;
    } catch (error) {
      schemaProblem = {
        ...mirrorProblem(`${SCHEMAS_FAIL}. ${messageOf(error)}`, SCHEMAS_REMEDY, false),
        isOfSchemas: true,
      };
      throw error;
    }
  }
  // Before the first record, so that no early consumer reads it, or lacks its schema. Their tasks report any failure.
  await Promise.allSettled([groups.refresh(), copySchemas()]);
  await topics.refresh();
  if (signal.aborted) return;
  const keeper = new PartitionKeeper(clusters, topics.byName, options.acceptsLoss);
  const acls = options.copiesAcls ? new MirroredAcls(clusters) : undefined;
  async function report(): Promise<void> {
    const reports = { topics: topics.reports(), groups: groups.reports() };
    options.onReport({
      ...reports,
      notes: [...[...topics.byName.values()].flatMap((topic) => topic.notes), ...notes.acls, ...notes.schemas],
    });
    const withSchemas = reports.topics.map((each) => ({ ...each, problem: each.problem ?? schemaProblem }));
    await runCommand(target, MIRROR.report, { ...reports, topics: withSchemas });
  }
  const tasks: Record<MirrorTask, () => Promise<void>> = {
    copies: () => keeper.startCopies(),
    bounds: () => keeper.watchSource(),
    groups: () => groups.refresh(),
    topics: () => topics.refresh(),
    async acls() {
      notes.acls = (await acls?.refresh()) ?? [];
    },
    schemas: copySchemas,
    report,
  };
  const timers = new Map<MirrorTask, { cancel(): void }>();
  async function run(task: MirrorTask): Promise<void> {
    const error = await tasks[task]().then(
      () => undefined,
      (cause: Error) => cause,
    );
    if (signal.aborted) return;
    options.onTask(task, error);
    schedule(task);
  }
  function schedule(task: MirrorTask): void {
    timers.set(
      task,
      target.timers.after(EVERY_MS[task], () => void run(task)),
    );
  }
  for (const task of ['copies', 'bounds', 'groups', 'acls', 'schemas'] as const) void run(task);
  for (const task of ['report', 'topics'] as const) schedule(task);
  await new Promise((resolve) => signal.addEventListener('abort', resolve));
  for (const timer of timers.values()) timer.cancel();
  keeper.close();
}
