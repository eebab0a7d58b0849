import { expect, it } from 'vitest';
import { replicaId } from '../std/brands.ts';
import { ReplicaLog } from './replica-log.ts';
import { ENTRY_KIND } from './replica-storage.ts';
import { Segment, SegmentChain } from './segment.ts';

it('forgets a removed replica before its segment is reused', () => {
  const chain = new SegmentChain();
  const segment = new Segment(1, 4096, new Promise(() => {}));
  chain.push(segment);
  const logs = [1, 2].map((id) => new ReplicaLog(replicaId(id), new Uint8Array(0), chain));
  for (const log of logs) log.append(1, ENTRY_KIND.command, 1, 0, 10);
  logs[0]!.clear();
  expect([...segment.ranges.keys()].map((log) => log.replicaId)).toEqual([2]);
});
