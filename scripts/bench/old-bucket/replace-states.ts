import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  decodePartitionState,
  encodePartitionCheckpoint,
  encodePartitionState,
} from '../../../src/broker/partition/partition-checkpoint.ts';
import { NO_PARTITION } from '../../../src/broker/partition/restored-partition.ts';
import type { TierState } from '../../../src/broker/partition/tier/tier-state.ts';
import { NodeDisk } from '../../../src/node/disk/node-disk.ts';
import { nodeClock, nodeTimers } from '../../../src/node/node-time.ts';
import { decodeCheckpointPayload, encodeCheckpointPayload } from '../../../src/raft/driver/replica-codec.ts';
import { storedIdentity } from '../../../src/raft/identity/store.ts';
import { WAL_FOLDER } from '../../../src/raft/identity/wal-directory.ts';
import { fromHex } from '../../../src/std/hex.ts';
import { Wal } from '../../../src/wal/wal.ts';
import { TERM } from './made-up-topic.ts';

/** Gives the replicas of a stopped broker's only topic new checkpoints, in which all records are tiered. */
export async function replaceStates(dataDirectory: string, tiers: readonly TierState[]): Promise<void> {
  const disk = await NodeDisk.at(dataDirectory);
  const storeId = fromHex((await storedIdentity(disk))!.storeId);
  const wal = await Wal.open({ disk, storeId, directory: WAL_FOLDER, clock: nodeClock, timers: nodeTimers });
  for (const folder of readdirSync(join(dataDirectory, 'topics'))) {
    const [, partition, id] = /-(\d+)\.(\d+)$/.exec(folder)!.map(Number);
    const { replicaId, checkpoint } = wal.recovered.find((replica) => replica.replicaId === id)!;
    const { index, term, payload } = checkpoint!;
    const tier = tiers[partition!]!;
    const bytes = encodePartitionState({
      ...decodePartitionState(NO_PARTITION.state),
      logEndOffset: tier.releasedOffset,
      epochs: [{ epoch: TERM, startOffset: 0 }],
      tier,
    });
    const state = encodePartitionCheckpoint({ replicaId, index, term, state: { kind: 'inline', bytes } });
    wal.setCheckpoint(replicaId, {
      index,
      term,
      payload: encodeCheckpointPayload({ ...decodeCheckpointPayload(payload), state }),
    });
  }
  const lsn = wal.appendedLsn;
  await new Promise<void>((resolve, reject) => {
    wal.onFlushed = (flushedLsn) => flushedLsn >= lsn && resolve();
    wal.onFailure = reject;
    wal.flush();
  });
  await wal.close();
}
