import type { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { crc32c } from '../../../src/std/crc32c.ts';
import { splitBatches } from '../../support/partition-fixture.ts';
import { Violation } from '../raft-oracle.ts';

/** Hashes the part of the log that every replica has on disk. */
export async function hashOfLog({ log, tier }: PartitionStateMachine): Promise<number> {
  let hash = 0;
  if (log.gapsTo > 0) return hashOfFiles(log);
  for (let offset = Math.max(log.startOffset, tier.releasedOffset); offset < log.endOffset;) {
    const read = await log.read(offset, 64 * 1024, true);
    if (read === undefined || read.sizeBytes === 0) throw new Violation(`${log.directory} cannot be read at ${offset}`);
    for (const piece of read.pieces) hash = crc32c(piece, hash);
    offset = read.nextOffset;
  }
  return hash;
}

/** Reads the files, because the cached records are not compacted. */
async function hashOfFiles(log: PartitionStateMachine['log']): Promise<number> {
  let hash = 0;
  await log.writeOutNow();
  for (const segment of [...log.segments]) {
    for (let offset = segment.baseOffset; offset < segment.nextOffset;) {
      const read = await log.readFile(segment, offset, 64 * 1024, segment.writtenBytes);
      if (read === undefined) throw new Violation(`${segment.logPath} cannot be read at ${offset}`);
      // Replicas delete their tiered segments independently.
      for (const { nextOffset, bytes } of splitBatches([read.bytes]))
        if (nextOffset > log.commonStartOffset) hash = crc32c(bytes, hash);
      offset = read.nextOffset;
    }
  }
  return hash;
}
