/**
 * The only replica of a partition loses power in each kind of disk operation that keeping, filling and removing a
 * segment needs, and at each of the operations that follow it.
 */
import { operationName } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { KeptStage, STEP_MS } from './kept-stage.ts';

const OPERATIONS = [
  'kept.open',
  'kept.truncate',
  'kept.sync',
  'kept.syncDirectory',
  'kept.write',
  'kept.read',
  'kept.removeFile',
  'log.truncate',
  'log.write',
  'log.sync',
  'map.open',
  'map.write',
  'map.sync',
  'map.removeFile',
];
const TOPICS = ['some', 'other'];
const ROUNDS_MAX = 2_000;

export async function keptPowerLoss(seed: number): Promise<void> {
  const stage = new KeptStage(seed, { ageMsMax: 0, checkMs: 20 });
  const { node, random, time } = stage;
  await stage.begin(TOPICS);
  for (const topic of TOPICS) await stage.configure(topic, { 'segment.bytes': `${2 ** 20}` });
  await stage.configure('other', { 'segment.ms': '100' });
  const usual = node.disk.onOperation;
  let hasHalted = false;
  node.onHalt = () => {
    // A kill leaves unsynced writes for the next power loss.
    if (random.chance(0.25)) node.crash(random, false);
    else {
      node.disk.crash(random, random.pick(['lose', 'lose', 'operations', 'sectors'] as const));
      node.crash(random, false);
    }
    time.after(10, () => node.start());
    hasHalted = true;
  };
  for (const name of random.shuffle(OPERATIONS)) {
    hasHalted = false;
    node.disk.onOperation = (operation) => {
      if (operationName(operation) !== name) return usual(operation);
      node.disk.onOperation = usual;
      node.haltAfter = seed % 2 === 1 ? 0 : random.below(12);
      return usual(operation);
    };
    for (let rounds = 0; !hasHalted; rounds++) {
      if (rounds > ROUNDS_MAX) throw new Violation(`The broker never comes to ${name}`);
      await stage.write(TOPICS, 1);
    }
    await stage.until(() => node.state === 'running', STEP_MS, 'The broker does not start');
    for (const topic of TOPICS) await stage.expectRecords(topic);
  }
  await stage.expectCollected();
}
