/** A coordinator asks the partitions' leaders whether records wait after its groups' offsets. */
import { definePeerService, json } from '../../../broker/calls/peer-service.ts';
import type { Cluster } from '../../../broker/cluster/cluster.ts';
import type { PartitionLog } from '../../../broker/partition/partition-log.ts';
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { GroupId } from '../../../std/brands.ts';
import { LEVEL } from '../../../std/feature-level.ts';

export interface Lookup {
  /** The Raft group of the partition. */
  readonly log: GroupId;
  readonly offset: number;
  /** Read the log, to tell a record from transaction markers, aborted records and gaps. */
  readonly reads: boolean;
}

export interface NextRecord {
  /** A consumer gets no record between the requested offset and this one. */
  readonly offset: number;
  /** The last stable offset. */
  readonly end: number;
  /** The leader has read a record at `offset`. */
  readonly isRecord: boolean;
}

/** The response has one result for each lookup, which is null unless the broker leads the partition. */
export const NEXT_RECORDS = definePeerService({
  name: 'groups.nextRecords',
  since: LEVEL.stuckGroups,
  request: json<readonly Lookup[]>(),
  response: json<readonly (NextRecord | null)[]>(),
});

const TIMEOUT_MS = 4000;
const READ_BYTES = 16_384;
/** The lookups beyond this get their turn in later calls, because a record that was found is not read again. */
const READS_PER_CALL = 200;

export async function findNextRecords(
  cluster: Pick<Cluster, 'partitionByGroup'>,
  lookups: readonly Lookup[],
): Promise<(NextRecord | null)[]> {
  const results: (NextRecord | null)[] = [];
  let readsLeft = READS_PER_CALL;
  for (const lookup of lookups) {
    const log = cluster.partitionByGroup(lookup.log);
    if (!log?.isReady) {
      results.push(null);
      continue;
    }
    const offset = Math.max(lookup.offset, log.logStartOffset);
    const end = log.lastStableOffset;
    const reads = lookup.reads && offset < end && readsLeft-- > 0;
    results.push({ offset, end, isRecord: false, ...(reads && (await readFrom(log, offset))) });
  }
  return results;
}

async function readFrom(log: PartitionLog, from: number): Promise<Omit<NextRecord, 'end'>> {
  // A consumer that is this far behind has records left, and a download is not worth it.
  if (from < log.localStartOffset) return { offset: from, isRecord: true };
  let offset = from;
  for (const bytes of (await log.read(from, READ_BYTES, true, 'committedWithoutGaps')).records) {
    for (let at = 0, batch = RecordBatch.at(bytes); batch !== undefined; batch = RecordBatch.at(bytes, at)) {
      if (!batch.isControl && batch.recordCount > 0 && batch.lastOffset >= offset)
        return { offset: Math.max(offset, batch.baseOffset), isRecord: true };
      offset = Math.max(offset, batch.lastOffset + 1);
      at += batch.sizeBytes;
    }
  }
  return { offset, isRecord: false };
}

/** Lookups whose leader did not respond are missing from the result. */
export async function askLeaders(
  { routes }: Pick<Cluster, 'routes'>,
  raft: Pick<RaftGroups, 'featureLevelOf'>,
  lookups: Iterable<Lookup>,
): Promise<Map<Lookup, NextRecord>> {
  const found = new Map<Lookup, NextRecord>();
  const byLeader = Map.groupBy(lookups, ({ log }) => routes.leaderOf(log)?.leader);
  const calls = Array.from(byLeader, async ([leader, own]) => {
    if (leader === undefined || NEXT_RECORDS.isUnknownTo(raft, leader)) return;
    const results = await NEXT_RECORDS.call(routes, leader, own, TIMEOUT_MS).catch(() => []);
    for (const [at, result] of results.entries()) if (result !== null) found.set(own[at]!, result);
  });
  await Promise.all(calls);
  return found;
}
