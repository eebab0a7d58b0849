/** A restarted follower reads entries from a slow disk, and a snapshot is installed before the read returns. */
import { Violation } from '../raft-oracle.ts';
import { laggingFollower } from './lagging-follower.ts';

const READ_MS = 20_000;

export async function overtakenRead(seed: number): Promise<void> {
  const { time, follower, until, write, expectComplete } = await laggingFollower(seed);
  follower.start();
  await until(() => follower.driver !== undefined, 10_000, 'The follower did not start');
  // Recovery keeps only so many entries in memory.
  follower.driver!.storage.endReplay();
  let slowReads = 0;
  follower.disk.onOperation = ({ kind, path }) => {
    if (kind !== 'read' || !path.startsWith('wal/')) return undefined;
    slowReads++;
    return { delayMs: READ_MS };
  };
  await until(() => follower.driver?.metrics.catchUpsInstalled === 1, READ_MS, 'No catch-up was installed');
  if (slowReads === 0) throw new Violation('The follower read nothing before its catch-up');
  follower.disk.onOperation = () => undefined;
  await time.runFor(READ_MS);
  await write(3);
  await time.runFor(1_000);
  expectComplete();
}
