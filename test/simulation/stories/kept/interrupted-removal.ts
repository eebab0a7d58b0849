/** A broker is killed while it removes a topic's folder. A map that stayed would hold on to every kept file. */
import { imageOf } from '../../cluster/node-image.ts';
import { Violation } from '../../raft-oracle.ts';
import { KeptStage, STEP_MS } from './kept-stage.ts';

export async function interruptedRemoval(seed: number): Promise<void> {
  const stage = new KeptStage(seed);
  const { node, random, time } = stage;
  await stage.begin(['stays']);
  const usual = node.disk.onOperation;
  // Before the removal, and before its sync.
  for (const haltAfter of [0, 1]) {
    await stage.createTopic('goes', [], [1]);
    await stage.write(['stays'], 5);
    await stage.write(['goes'], 200);
    await stage.restart();
    let hasHalted = false;
    node.onHalt = () => {
      node.crash(random, false);
      time.after(10, () => node.start());
      hasHalted = true;
    };
    node.disk.onOperation = (operation) => {
      if (operation.kind === 'removeDirectory') {
        node.disk.onOperation = usual;
        node.haltAfter = haltAfter;
      }
      return usual(operation);
    };
    await stage.deleteTopic('goes');
    const isReported = (): boolean =>
      hasHalted && node.state === 'running' && imageOf(node)?.deletionMarkers.size === 0;
    await stage.until(isReported, STEP_MS, 'The removal is not reported');
    node.disk.crash(random, 'lose');
    node.crash(random, false);
    await stage.startNode();
    const left = node.disk.paths().find((path) => path.startsWith('topics/goes-'));
    if (left !== undefined) throw new Violation(`A deleted topic has left ${left}`);
    await stage.expectRecords('stays');
    await stage.expectCollected();
  }
}
