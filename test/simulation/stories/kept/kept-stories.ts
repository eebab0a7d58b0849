/** Scripted scenarios for large batches that stay in kept WAL segments. */

import { FLOOR_LEVEL } from '../../../../src/std/feature-level.ts';
import { Violation } from '../../raft-oracle.ts';
import { deleteRecords } from '../tiered-topic.ts';
import { interruptedRemoval } from './interrupted-removal.ts';
import {
  corruptKeptFile,
  deletedKeptFile,
  forgottenKeptFiles,
  forgottenMaps,
  keptWithoutWal,
  lostKeptFiles,
  lostRow,
  unreadableDeletedBatch,
  writesWithoutMap,
} from './kept-damage.ts';
import { keptFullDisk } from './kept-full-disk.ts';
import { keptPowerLoss } from './kept-power-loss.ts';
import { KeptStage, STEP_MS } from './kept-stage.ts';

export const KEPT_STORIES = {
  keptPowerLoss,
  keptFullDisk,
  lostKeptFiles,
  forgottenKeptFiles,
  corruptKeptFile,
  deletedKeptFile,
  forgottenMaps,
  writesWithoutMap,
  lostRow,
  unreadableDeletedBatch,
  keptWithoutWal,
  erasedRecords,
  keptBelowLevel,
  keptThenMoved,
  stalledHoles,
  readWhileCollected,
  droppedHoles,
  lateMap,
  expiringHoles,
  interruptedRemoval,
};

/** A deleted topic leaves no byte on the disk, although every kept file is mostly live and the broker is then idle. */
async function erasedRecords(seed: number): Promise<void> {
  const dayMs = 10_000;
  const stage = new KeptStage(seed, { lapMs: 4 * dayMs, ageMsMax: 9 * dayMs });
  const { disk } = stage.node;
  await stage.begin(['secret', 'public']);
  const secrets: Buffer[] = [];
  for (let round = 0; round < 20; round++) {
    await stage.write(['public'], 10);
    secrets.push(...(await stage.write(['secret'], 1)));
  }
  // One of two pieces avoids the stamps.
  const pieces = secrets.flatMap((value) => [value.subarray(0, 16), value.subarray(100, 116)]);
  const withSecrets = (): string[] =>
    disk.paths().filter((path) => {
      const bytes = Buffer.from(disk.readBytes(path));
      return pieces.some((piece) => bytes.includes(piece));
    });
  await stage.deleteTopic('secret');
  await stage.time.runFor(1_000);
  if (withSecrets().length === 0) throw new Violation('The scenario leaves nothing to erase');
  await stage.time.runFor(9.9 * dayMs - 1_000);
  if (withSecrets().length > 0) throw new Violation(`Deleted records are still in ${withSecrets()}`);
  await stage.expectRecords('public');
  if (stage.machineOf('public').log.segments.some(({ holes, isSealed }) => isSealed && holes !== undefined))
    throw new Violation('A segment without holes still has its map');
}

/** The latest release must be able to open the files until the level is raised. */
async function keptBelowLevel(seed: number): Promise<void> {
  const stage = new KeptStage(seed);
  stage.nodes[2]!.highestFeatureLevel = FLOOR_LEVEL;
  await stage.begin(['topic']);
  await stage.write(['topic'], 100);
  if (stage.keptPaths().length > 0) throw new Violation('A segment is kept below its feature level');
}

/** The broker is killed while its WAL ends in kept segments, and starts with wal.dir. */
async function keptThenMoved(seed: number): Promise<void> {
  const stage = new KeptStage(seed);
  const { node } = stage;
  await stage.begin(['topic']);
  await stage.write(['topic'], 100);
  node.crash(stage.random, seed % 2 === 0);
  const before = stage.keptPaths();
  node.walDisk = node.newDisk();
  await stage.startNode();
  await stage.write(['topic'], 100);
  await stage.expectRecords('topic');
  if (before.length === 0 || stage.keptPaths().some((path) => !before.includes(path)))
    throw new Violation('Segments are kept only without wal.dir');
}

/** One partition's files hang, so the WAL moves its entries on and releases the file that its holes are in. */
async function stalledHoles(seed: number): Promise<void> {
  const stage = new KeptStage(seed, { ageMsMax: 0 });
  const { disk } = stage.node;
  await stage.begin(['stalled', 'busy']);
  await stage.write(['busy'], 60);
  const usual = disk.onOperation;
  disk.onOperation = (operation) => (operation.path.includes('stalled-') ? { delayMs: 5_000 } : usual(operation));
  await stage.write(['stalled'], 3);
  await stage.write(['busy'], 200);
  await stage.time.runFor(1_000);
  disk.onOperation = usual;
  await stage.expectRecords('stalled');
}

/** A read has found its holes, and the collector fills them and removes their file before it goes on. */
async function readWhileCollected(seed: number): Promise<void> {
  const stage = new KeptStage(seed);
  const { node } = stage;
  const { disk } = node;
  await stage.begin(['topic']);
  await stage.configure('topic', { 'segment.bytes': `${2 ** 24}` });
  await stage.write(['topic'], 200);
  const released = stage.releasedPaths();
  const usual = disk.onOperation;
  disk.onOperation = (operation) => {
    const { kind, path, position } = operation;
    if (kind !== 'read' || !path.endsWith('.log') || position < 300_000) return usual(operation);
    disk.onOperation = usual;
    node.jumpClock(10 * 86_400_000);
    return { delayMs: 2_000 };
  };
  await stage.expectRecords('topic');
  if (released.length === 0 || stage.keptPaths().some((path) => released.includes(path)))
    throw new Violation('Nothing is collected during the read');
}

/** Compaction replaces segments with holes, and the power fails before a checkpoint names the new ones. */
async function droppedHoles(seed: number): Promise<void> {
  const stage = new KeptStage(seed, {}, { 'log.cleaner.backoff.ms': '100' });
  const { node } = stage;
  const { disk } = node;
  await stage.begin(['topic']);
  await stage.configure('topic', { 'segment.bytes': `${2 ** 24}` });
  await stage.write(['topic'], 100, 2);
  await stage.restart();
  const usual = disk.onOperation;
  disk.onOperation = (operation) =>
    operation.kind === 'syncDirectory' && operation.path.includes('topic-') ? { delayMs: STEP_MS } : usual(operation);
  await stage.configure('topic', {
    'cleanup.policy': 'compact',
    'min.cleanable.dirty.ratio': '0.01',
    'max.compaction.lag.ms': '100',
  });
  const isReplaced = (): boolean => stage.machineOf('topic').log.files.hasDroppedSegments;
  await stage.until(isReplaced, STEP_MS, 'Nothing is compacted');
  await stage.time.runFor(5_000);
  disk.onOperation = usual;
  node.crash(stage.random, true);
  await stage.startNode();
  await stage.time.runFor(5_000);
  await stage.expectRecords('topic');
}

/** A segment gets its first hole after a checkpoint has made its other files durable. */
async function lateMap(seed: number): Promise<void> {
  const stage = new KeptStage(seed);
  const { node } = stage;
  await stage.begin(['topic', 'busy']);
  await stage.configure('topic', { 'segment.bytes': `${2 ** 24}` });
  await stage.write(['topic'], 1);
  await stage.write(['busy'], 100);
  await stage.write(['topic'], 3);
  await stage.write(['busy'], 100);
  node.disk.crash(stage.random, 'lose');
  node.crash(stage.random, false);
  await stage.startNode();
  await stage.expectRecords('topic');
}

/** Two topics were trimmed together, and now only one is. The collector waits for the other, but not for ever. */
async function expiringHoles(seed: number): Promise<void> {
  const stage = new KeptStage(seed, { deadShareMax: 0.7 });
  const { time } = stage;
  const topics = ['early', 'late'];
  await stage.begin(topics, [1, 2, 3]);
  const trim = async (topic: string): Promise<void> => {
    const { endOffset } = stage.machineOf(topic).log;
    await stage.retry(() => deleteRecords(stage, endOffset, topic), STEP_MS, 'Nothing is deleted');
  };
  await stage.write(topics, 100);
  await time.runFor(60_000);
  for (const topic of topics) await trim(topic);
  await time.runFor(5_000);

  await stage.write(topics, 100);
  const released = stage.releasedPaths();
  await time.runFor(60_000);
  await trim('early');
  await time.runFor(5_000);
  const isHalfCollected = (): boolean =>
    stage.keptPaths().filter((path) => released.includes(path)).length <= released.length / 2;
  if (isHalfCollected()) throw new Violation('Batches are written again just before their deletion');
  await stage.until(isHalfCollected, STEP_MS, 'The collector waits for a deletion that does not come');
}
