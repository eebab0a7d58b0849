/** A partition has many times more keys than the cleaner's table. A small one is beside it, and the broker restarts. */
import type { SimulatedNode } from '../simulated-node.ts';
import { expectWithin, type LargeStage } from './large-stage.ts';

/** A table for about a hundred keys, and a rate at which the last pass takes several seconds. */
export const SLOW_CLEANER = {
  'log.cleaner.backoff.ms': 200,
  'log.cleaner.dedupe.buffer.size': 3_000,
  'log.cleaner.io.max.bytes.per.second': 40_000,
};

const LARGE = 'many-keys';
const SMALL = 'one-key';
const COMPACT = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1000' };
/** The backup's oracle knows the keys only of the workloads' topics. */
const NO_BACKUP = { 'backup.enable': 'false' };
const BATCHES = 80;
const RECORDS = 10;
/** The lag, and a few rounds of the cleaner on a slow clock. */
const SMALL_MS = 6_000;
/** A leader that is further ahead stamps by the agreed time. */
const CLOCK_LEAD_MS_MAX = 60_000;
const FINISH_MS = 600_000;
const RESTARTS = 3;
/** Each of the eight passes reads its own keys, and then the whole log up to them. A restart repeats one pass. */
const READ_MAX = 10;

export async function checkLongCompaction(stage: LargeStage): Promise<void> {
  const node = stage.random.pick(stage.nodes);
  await stage.createTopic(LARGE, [[node]], { ...NO_BACKUP, 'segment.bytes': '20000' });
  await stage.createTopic(SMALL, [[node]], { ...NO_BACKUP, ...COMPACT });
  for (let batch = 0; batch < BATCHES; batch++) {
    const keys = Array.from({ length: RECORDS }, (_, at) => `${batch} ${at}`);
    await stage.append(
      LARGE,
      0,
      keys.map((key) => ({ key, value: 'x'.repeat(100) })),
    );
  }
  const { sizeBytes } = stage.machineOn(node, LARGE)!.log;
  let readBefore = -node.cleaner!.metrics.readBytes;
  const readBytes = (): number => readBefore + node.cleaner!.metrics.readBytes;
  await stage.configure('topic', LARGE, COMPACT);
  const isDone = (): boolean => isCompacted(stage, node, LARGE);
  const stuck = (): string => `A large compaction has read ${readBytes()} bytes, and is not finished`;
  for (let count = 1; count <= RESTARTS; count++) {
    await stage.until(() => readBytes() > 1.5 * count * sizeBytes || isDone(), FINISH_MS, stuck);
    await eraseKey(stage, node);
    readBefore = readBytes();
    await stage.restart(node);
  }
  await stage.until(isDone, FINISH_MS, stuck);
  expectWithin('A compaction with restarts has read', readBytes(), sizeBytes, READ_MAX);
}

async function eraseKey(stage: LargeStage, node: SimulatedNode): Promise<void> {
  for (const value of ['secret', null]) await stage.append(SMALL, 0, [{ key: 'key', value }]);
  const isErased = (): boolean => isCompacted(stage, node, SMALL);
  const limitMs = SMALL_MS + clockLeadMs(stage, node);
  await stage.until(isErased, limitMs, () => 'Beside a large compaction, a small topic keeps an erased value');
}

/** A leader stamps by its own clock, but the lag passes by the agreed time. This is how long that may need to get there. */
function clockLeadMs({ nodes, time }: LargeStage, leader: SimulatedNode): number {
  const wallMs = ({ clock }: SimulatedNode): number => clock.rate * time.now + clock.offsetMs;
  return Math.max(...nodes.map((node) => Math.min(CLOCK_LEAD_MS_MAX, wallMs(leader) - wallMs(node)) / node.clock.rate));
}

function isCompacted(stage: LargeStage, node: SimulatedNode, topic: string): boolean {
  const machine = stage.machineOn(node, topic);
  return machine !== undefined && machine.log.endOffset > 0 && machine.compactedTo === machine.log.endOffset;
}
