/** Work that is larger than every budget on its path. Seeds end with all but the last two as well, after their faults. */

import { brokerId } from '../../../src/std/brands.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { LakeOracle } from '../cluster/lake-oracle.ts';
import { SMALL_BUDGETS } from '../cluster/large-data/budget-plan.ts';
import { checkExportBacklog } from '../cluster/large-data/export-backlog.ts';
import { checkFirstBackup } from '../cluster/large-data/first-backup.ts';
import {
  appendLarge,
  COPIED_TOPIC,
  checkInterruptedCopy,
  hasCaughtUp,
  leaveBehind,
  throttle,
} from '../cluster/large-data/interrupted-copy.ts';
import { LargeStage } from '../cluster/large-data/large-stage.ts';
import { checkLongCompaction, SLOW_CLEANER } from '../cluster/large-data/long-compaction.ts';
import { checkLongRestore } from '../cluster/large-data/long-restore.ts';
import { checkWideReplay } from '../cluster/large-data/wide-replay.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { backedUpStage } from './backed-up-stage.ts';
import { exportStage } from './export-stage.ts';
import { expectSame, recoverAll, STEP_MS, valuesIn, write } from './recovery/recovery-stage.ts';
import { type SharedStage, StoryCluster } from './story-cluster.ts';
import { deleteRecords } from './tiered-topic.ts';

const FINISH_MS = 900_000;

function smallCluster(seed: number, shared?: SharedStage): [StoryCluster, LargeStage] {
  const cluster = new StoryCluster(seed, undefined, { 'log.retention.check.interval.ms': '500' }, shared);
  cluster.budgets = { ...SMALL_BUDGETS, overrides: { ...SMALL_BUDGETS.overrides, ...SLOW_CLEANER } };
  cluster.stepMs = FINISH_MS;
  return [cluster, new LargeStage(cluster.clientOptions, cluster.nodes)];
}

async function wideReplay(seed: number): Promise<void> {
  const shared = backedUpStage(seed, 60_000);
  const [cluster, stage] = smallCluster(seed, shared);
  await cluster.form();
  const [batches, ...others] = await cluster.step(checkWideReplay(stage, shared.backup.bucket));
  // The cache holds three full chunks. So it serves more partitions at once only if its chunks shrink.
  if (others.length === 0 && batches! < 3)
    throw new Violation(
      `A lone consumer of tiered partitions gets only ${batches!.toFixed(1)} batches with each Fetch`,
    );
}

async function interruptedCopy(seed: number): Promise<void> {
  const [cluster, stage] = smallCluster(seed);
  await cluster.form();
  await cluster.step(checkInterruptedCopy(stage, cluster.network));
}

async function longCompaction(seed: number): Promise<void> {
  const [cluster, stage] = smallCluster(seed);
  await cluster.form();
  await cluster.step(checkLongCompaction(stage));
}

async function firstBackup(seed: number): Promise<void> {
  const shared = backedUpStage(seed, 300);
  const [cluster, stage] = smallCluster(seed, shared);
  await cluster.form();
  await cluster.step(checkFirstBackup(stage, shared.backup));
}

async function longRestore(seed: number): Promise<void> {
  const shared = backedUpStage(seed, 300);
  const [cluster, stage] = smallCluster(seed, shared);
  await cluster.form();
  await cluster.step(checkLongRestore(stage, shared.backup));
}

async function exportBacklog(seed: number): Promise<void> {
  const shared = exportStage(seed, {
    random: new SeededRandom(seed),
    mode: 'raw',
    changed(table, metadata) {
      try {
        oracle.changed(table, metadata);
      } catch (error) {
        cluster.fail(error);
      }
    },
  });
  const oracle = new LakeOracle(shared.lake);
  const [cluster, stage] = smallCluster(seed, shared);
  await cluster.form();
  await cluster.step(checkExportBacklog(stage, shared.lake, oracle));
}

/**
 * A follower drops its expired log to make room for a copy. Then the others are lost, and with them the entry that freed
 * those records. The recovered partition must start where its files do.
 */
async function recoveredDuringCopy(seed: number): Promise<void> {
  const [cluster, stage] = smallCluster(seed);
  cluster.ignoreHistory();
  await cluster.form();
  const [survivor, ...others] = cluster.nodes as [SimulatedNode, ...SimulatedNode[]];
  await cluster.step(stage.createTopic(COPIED_TOPIC, [[...others, survivor]], { 'segment.bytes': '20000' }));
  for (let count = 0; count < 10; count++) await cluster.step(appendLarge(stage));
  await write(cluster, 'kept', 2, COPIED_TOPIC);
  const before = await valuesIn(cluster, COPIED_TOPIC);
  survivor.driver!.checkpoint(cluster.groupIdOf(COPIED_TOPIC)!);
  await cluster.time.runFor(1_000);
  await cluster.step(leaveBehind(stage, survivor, others));
  await cluster.retry(() => deleteRecords(cluster, 24, COPIED_TOPIC), STEP_MS, 'The records are not deleted');
  await cluster.step(throttle(stage, others));
  survivor.start();
  const isCopying = (): boolean => (stage.machineOn(survivor, COPIED_TOPIC)?.incoming.sizeBytes ?? 0) > 50_000;
  await cluster.until(isCopying, STEP_MS, 'The follower gets no copy');
  const { localStartOffset } = stage.machineOn(survivor, COPIED_TOPIC)!.log;
  expectSame('The follower has dropped its expired segments', localStartOffset > 0, true);

  for (const node of others) node.crash(cluster.random, true);
  await cluster.step(stage.restart(survivor));
  await recoverAll(cluster, [2, 3]);
  const startsAtItsFiles = (): boolean => stage.machineOn(survivor, COPIED_TOPIC)?.log.startOffset === localStartOffset;
  await cluster.until(startsAtItsFiles, STEP_MS, 'The recovered partition offers records that it has dropped');
  const after = await write(cluster, 'new', 2, COPIED_TOPIC);
  expectSame('The records', await valuesIn(cluster, COPIED_TOPIC), [...before.slice(localStartOffset), ...after]);
}

/**
 * A follower's partial copy is of a state whose commit the third replica has not heard of. Then the leader is lost. The third
 * can commit nothing without that follower, so it must not wait to reach that state.
 */
async function copyAheadOfLeader(seed: number): Promise<void> {
  const [cluster, stage] = smallCluster(seed);
  const { network } = cluster;
  await cluster.form();
  const [follower, ...others] = cluster.nodes as [SimulatedNode, ...SimulatedNode[]];
  await cluster.step(stage.createTopic(COPIED_TOPIC, [[...others, follower]], { 'segment.bytes': '20000' }));
  for (let count = 0; count < 10; count++) await cluster.step(appendLarge(stage));
  follower.driver!.checkpoint(cluster.groupIdOf(COPIED_TOPIC)!);
  await cluster.time.runFor(1_000);
  await cluster.step(leaveBehind(stage, follower, others));
  await cluster.step(throttle(stage, others));
  follower.start();
  const copiedIndex = (): number => stage.machineOn(follower, COPIED_TOPIC)?.incoming.kept?.index ?? 0;
  await cluster.until(() => copiedIndex() > 0, STEP_MS, 'The follower gets no copy');

  const leader = stage.leaderOf(COPIED_TOPIC)!;
  const third = others.find((node) => node !== leader)!;
  const heir = stage.groupOn(third, COPIED_TOPIC)!;
  const { lastIndex } = heir;
  // After a deletion, the follower also lacks segments that the third replica's state still has.
  const startOffset = seed % 2 === 0 ? 24 : 0;
  const committed = startOffset > 0 ? deleteRecords(cluster, startOffset, COPIED_TOPIC) : appendLarge(stage);
  await cluster.until(() => heir.lastIndex > lastIndex, STEP_MS, 'The entry does not arrive');
  network.block(brokerId(leader.brokerId), brokerId(third.brokerId));
  await cluster.step<unknown>(committed);
  network.breakLink(brokerId(leader.brokerId), brokerId(follower.brokerId));
  await cluster.until(() => copiedIndex() > heir.appliedIndex, STEP_MS, 'The copy is not ahead of the third replica');
  const logOf = (node: SimulatedNode) => stage.machineOn(node, COPIED_TOPIC)!.log;
  expectSame('The follower has dropped its deleted segments', logOf(follower).localStartOffset > 0, startOffset > 0);
  leader.crash(cluster.random, false);
  await cluster.step(appendLarge(stage));
  await cluster.until(() => hasCaughtUp(stage, follower, third), STEP_MS, 'The follower does not catch up');
  expectSame('The log starts', [logOf(follower).startOffset, logOf(third).startOffset], [startOffset, startOffset]);
}

export const LARGE_DATA_STORIES = {
  wideReplay,
  interruptedCopy,
  longCompaction,
  firstBackup,
  longRestore,
  exportBacklog,
  recoveredDuringCopy,
  copyAheadOfLeader,
};
