/** Jobs with a priority or a time behind a backlog that is far longer than the lookahead. */
import { WORK_SIZES } from '../../../../src/std/work-budgets.ts';
import { StoryCluster } from '../story-cluster.ts';
import { openJobs } from './job-ids.ts';
import { DELAYS, QueueStage } from './queue-stage.ts';

const BACKLOG = 200;

async function formBacklog(seed: number, ordersByKey: boolean, priority?: 'low'): Promise<QueueStage> {
  const cluster = new StoryCluster(seed);
  cluster.budgets = { sizes: { ...WORK_SIZES, jobsReadAhead: 4 }, raft: {}, overrides: {} };
  const stage = await QueueStage.form(cluster, { ordersByKey }, DELAYS);
  await stage.takeNothing(await stage.newMember());
  await stage.addJobs(...Array.from({ length: BACKLOG }, (_, at) => ({ key: `${at}`, priority })));
  return stage;
}

/** Each next leader must find them again. */
export async function urgentJobsPassBacklog(seed: number): Promise<void> {
  const stage = await formBacklog(seed, seed % 2 === 0);
  const { cluster } = stage;
  await stage.addJobs(
    { priority: 'high' },
    { priority: 'high' },
    ...[4_000, 3_600_000].map((delayMs) => ({ runAtMs: stage.nowMs + delayMs })),
  );
  await cluster.time.runFor(200);
  await stage.work([BACKLOG], 'accept');
  const { leader } = stage;
  await stage.failOver();
  leader.start();
  await cluster.time.runFor(5_000);
  for (const offset of [BACKLOG + 1, BACKLOG + 2, 0]) await stage.work([offset], 'accept');
  await stage.expectCounts({ waiting: BACKLOG - 1 });
}

export async function ticksPassBacklog(seed: number): Promise<void> {
  const stage = await formBacklog(seed, false);
  const { cluster } = stage;
  await stage.addJobs({ runAtMs: stage.nowMs }, { runAtMs: stage.nowMs });
  await cluster.step((await openJobs(cluster)).setSchedule({ id: 'tick', everyMs: 5_000 }));
  await cluster.time.runFor(6_000);
  for (const offset of [BACKLOG, BACKLOG + 2, 0]) await stage.work([offset], 'accept');
}

export async function lowJobsKeepTheirShare(seed: number): Promise<void> {
  const stage = await formBacklog(seed, false, 'low');
  await stage.addJobs(...Array.from({ length: 100 }, () => ({})));
  await stage.cluster.time.runFor(200);
  await stage.work(
    Array.from({ length: 15 }, (_, at) => BACKLOG + at),
    'accept',
  );
  await stage.work([0, BACKLOG + 15], 'accept');
}

/** The last key of the backlog also has an urgent job and a due one. The oracle checks their order. */
export async function urgentJobsKeepOrder(seed: number): Promise<void> {
  const stage = await formBacklog(seed, true);
  const key = `${BACKLOG - 1}`;
  await stage.addJobs({ key, priority: 'high' }, { key, runAtMs: stage.nowMs + 3_000 });
  await stage.cluster.time.runFor(4_000);
  const member = await stage.newMember();
  for (let offset = 0; offset < BACKLOG + 2; offset++)
    await stage.acknowledge(member, await stage.take(member, [offset]), 'accept');
}

export async function mixedBacklog(seed: number): Promise<void> {
  const stage = await formBacklog(seed, false);
  await stage.addJobs(...Array.from({ length: 100 }, (_, at) => ({ priority: at % 2 ? 'low' : 'normal' }) as const));
  await stage.untilFinding('queue-backlog-too-mixed');
}
