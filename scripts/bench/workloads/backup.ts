/** The cost of a backup round, and the duration of `backup now`, with many groups and transactional ids. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { partitionOf } from '../../../src/broker/coordinator/partition-of.ts';
import { initProducerIdApi } from '../../../src/kafka-protocol/messages/init-producer-id.ts';
import { offsetCommitApi } from '../../../src/kafka-protocol/messages/offset-commit.ts';
import { groupBy } from '../../../src/std/group-by.ts';
import { type Addressee, Router } from '../../../test/support/clients/router.ts';
import { type CpuSnapshot, rssMegabytesOf } from '../machine.ts';
import { type Context, type Figure, type Outcome, sleep, type Workload } from '../workload.ts';

const COMMAND = fileURLToPath(new URL('../../../dist/src/flotilla.cjs', import.meta.url));
const COORDINATOR_PARTITIONS = 50;
const OFFSETS_PER_GROUP = 12;
const LANES = 8;
const TIMEOUT_MS = 120_000;
const IDLE_ROUNDS = 7;

const lower = (name: string, unit: string, value: number): Figure => ({ name, unit, better: 'lower', value });

type Request = (router: Router, coordinator: Addressee, key: string) => Promise<unknown>;

/** Sends one request for each key, over a few connections per coordinator partition. */
async function forEachKey(context: Context, keys: readonly string[], keyType: 0 | 1, request: Request): Promise<void> {
  const options = { bootstrap: context.system.endpoints, requestTimeoutMs: TIMEOUT_MS, deliveryTimeoutMs: TIMEOUT_MS };
  const lane = async (waiting: string[]): Promise<void> => {
    const router = new Router(options);
    const coordinator = { key: waiting[0] ?? '', keyType };
    for (let key = waiting.pop(); key !== undefined; key = waiting.pop()) await request(router, coordinator, key);
    router.close();
  };
  const partitions = [...groupBy(keys, (key) => partitionOf(key, COORDINATOR_PARTITIONS)).values()];
  await Promise.all(partitions.flatMap((waiting) => Array.from({ length: LANES }, () => lane(waiting))));
}

async function fill(context: Context, topic: string, groups: number, ids: number): Promise<void> {
  const names = (prefix: string, length: number): string[] => Array.from({ length }, (_, at) => `${prefix}-${at}`);
  const partitions = Array.from({ length: OFFSETS_PER_GROUP }, (_, partitionIndex) => ({
    partitionIndex,
    committedOffset: 0,
    committedMetadata: '',
  }));
  await forEachKey(context, names('group', groups), 0, (router, coordinator, groupId) =>
    router.ask(coordinator, {
      api: offsetCommitApi,
      version: 7,
      body: { groupId, memberId: '', topics: [{ name: topic, partitions }] },
      codeOf: ({ topics }) => topics[0]!.partitions[0]!.errorCode,
    }),
  );
  await forEachKey(context, names('producer', ids), 1, (router, coordinator, transactionalId) =>
    router.ask(coordinator, {
      api: initProducerIdApi,
      version: 4,
      body: { transactionalId, transactionTimeoutMs: 60_000 },
      codeOf: ({ errorCode }) => errorCode,
    }),
  );
}

function busiestSeconds(before: CpuSnapshot, after: CpuSnapshot): number {
  return Math.max(...[...after.brokers].map(([pid, seconds]) => seconds - before.brokers.get(pid)!));
}

/** The CPU time includes whatever else the busiest broker does meanwhile. */
async function backUpNow(context: Context): Promise<{ readonly seconds: number; readonly cpuSeconds: number }> {
  const before = context.takeSnapshot();
  const words = [COMMAND, 'backup', 'now', '--json', '--bootstrap-server', context.bootstrap];
  const { stdout } = await promisify(execFile)(process.execPath, words);
  const { seconds } = JSON.parse(stdout) as { seconds: number };
  return { seconds, cpuSeconds: busiestSeconds(before, context.takeSnapshot()) };
}

async function runCoordinators(context: Context, groups: number, ids: number): Promise<Outcome> {
  const folder = mkdtempSync(join(context.directory, 'backup-'));
  try {
    await context.system.start([`remote.storage.url=file://${folder}`, 'backup.interval.ms=3600000']);
    const { topic } = await context.createTopic(OFFSETS_PER_GROUP, { ready: 'empty' });
    await fill(context, topic, groups, ids);
    const changed = await backUpNow(context);
    const idle: Awaited<ReturnType<typeof backUpNow>>[] = [];
    while (idle.length < IDLE_ROUNDS) {
      await sleep(1_000);
      idle.push(await backUpNow(context));
    }
    const median = (values: number[]): number => values.sort((some, other) => some - other)[values.length >> 1]!;
    const figures = [
      lower('backup now, all states changed', 's', changed.seconds),
      lower('its CPU on the busiest broker', 's', changed.cpuSeconds),
      lower('backup now, nothing changed', 's', median(idle.map(({ seconds }) => seconds))),
      lower('CPU of that round on the busiest broker', 's', median(idle.map(({ cpuSeconds }) => cpuSeconds))),
      lower('RSS of the largest broker', 'MB', Math.max(...rssMegabytesOf(context.pids))),
    ];
    return { figures };
  } finally {
    await context.system.wipe();
    rmSync(folder, { recursive: true, force: true });
  }
}

export const backup: Workload = {
  name: 'backup',
  about: 'A round of the backup beside very many groups and transactional ids',
  everyday: false,
  cells: (scale) => {
    const [groups, ids] = scale === 'short' ? [2_000, 10_000] : [20_000, 100_000];
    return [
      {
        id: 'backup-coordinators',
        label: `${groups} groups, ${ids} transactional ids`,
        ownCluster: true,
        flotillaOnly: true,
        roundsMax: 1,
        limitSeconds: 900,
        run: (context) => runCoordinators(context, groups, ids),
      },
    ];
  },
};
