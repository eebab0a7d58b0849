/** Checks that a broker's memory pools stay within their limits under load, and do not leak. */
import type { RaftDriver } from '../../../src/raft/driver/raft-driver.ts';
import type { MemoryPool, MemoryPoolName } from '../../../src/std/memory-pool.ts';
import { CHURNED_MEMBERS_MAX, type ClusterPlan } from './cluster-plan.ts';
import { IN_FLIGHT_MAX } from './sequenced-sender.ts';

export interface MemoryFacts {
  readonly pools: readonly MemoryPool[];
  readonly driver: RaftDriver;
  readonly entryBytesMax: number;
  /** The peak number of client connections, and the largest chunk that one delivered. */
  readonly connectionsPeak: number;
  readonly chunkBytesPeak: number;
  readonly bufferedResponseBytesMax: number;
}

/** The factor by which unwritten pages may exceed the limit of the {@link TailCache}. */
const TAIL_OVERFULL = 4;
/** The WAL may grow to twice its limit while segments fill faster than they are released. */
const WAL_GROWTH = 2;
const SEGMENTS_UNDER_WAY = 4;
/** The smallest tail page. Larger ones exceed their content by at most a quarter. */
const PAGE_BYTES_MIN = 4 * 1024;
/** The overhead per entry in the WAL's cache. */
const ENTRY_BYTES = 250;

const BATCH_RECORDS_MAX = 4;
const RECORD_OVERHEAD_BYTES = 100;
/** Batches are merged into one entry up to this size. */
const ENTRY_BYTES_MAX = 1024 * 1024;

/** The largest entry that the plan's clients can cause, and at least a quarter of a segment. */
export function largestEntryBytes(plan: ClusterPlan): number {
  const batchBytes = BATCH_RECORDS_MAX * (Math.max(plan.largeRecordBytes, plan.recordBytesMax) + RECORD_OVERHEAD_BYTES);
  // Retried batches arrive together, and become one entry.
  const repeatedBytes = Math.min(IN_FLIGHT_MAX * batchBytes, ENTRY_BYTES_MAX);
  const members = plan.groupMembers > 0 && plan.faults.includes('groupChurn') ? CHURNED_MEMBERS_MAX : plan.groupMembers;
  const groupBytes = 2 * members * plan.memberBytes;
  return Math.max(plan.overrides['wal.segment.bytes']! / 4, batchBytes, repeatedBytes, groupBytes);
}

/** Describes a pool that exceeds its limit plus the allowance for work in flight, if there is one. */
export function beyondLimits(facts: MemoryFacts): string | undefined {
  const { pools, driver, entryBytesMax, connectionsPeak, chunkBytesPeak, bufferedResponseBytesMax } = facts;
  const { config, storage } = driver;
  const { stats } = storage;
  const limitOf = (name: MemoryPoolName): number => pools.find((pool) => pool.name === name)!.limitBytes;
  const message = Math.max(config.appendMessageBytes, entryBytesMax);
  const walBytesMax = WAL_GROWTH * stats.bytesLimit + SEGMENTS_UNDER_WAY * 4 * entryBytesMax;
  const beyond: Record<MemoryPoolName, number> = {
    // A connection that holds nothing may always read one chunk, and one connection may finish its request.
    requests: connectionsPeak * chunkBytesPeak + entryBytesMax,
    responses: connectionsPeak * (bufferedResponseBytesMax + message),
    // One more call of a gateway is accepted below the limit.
    forwarded: Math.max(4 * 2 ** 20, entryBytesMax),
    // One more call is made below the limit.
    recompressed: 2 * 2 ** 20 + entryBytesMax,
    // One proposal is always allowed.
    proposed: entryBytesMax,
    received: message,
    // A follower applies all committed entries, so only the size of the WAL bounds its pages.
    tail: (TAIL_OVERFULL - 1) * limitOf('tail') + walBytesMax + driver.replicas.size * PAGE_BYTES_MIN,
    entries: 2 * (limitOf('proposed') + limitOf('received') + message) + ENTRY_BYTES * 4_096,
    // One batch is always fetched, and always read for an object.
    cold: entryBytesMax,
    copies: entryBytesMax,
    restored: entryBytesMax,
    // The source that read last keeps its eight windows.
    queued: 8 * entryBytesMax,
    sessions: 0,
  };
  for (const { name, usedBytes, limitBytes } of pools) {
    if (usedBytes > limitBytes + beyond[name]) return `${usedBytes} bytes of ${name}, the limit is ${limitBytes}`;
  }
  if (stats.bytesInUse > walBytesMax) return `${stats.bytesInUse} bytes of WAL, the limit is ${stats.bytesLimit}`;
  for (const { brokerId, controlBacklogBytes } of driver.peers.values()) {
    if (controlBacklogBytes <= config.controlBacklogBytesMax + message) continue;
    return `${controlBacklogBytes} bytes of control messages for broker ${brokerId}`;
  }
  return undefined;
}

/** Whether the pool's usage is acceptable for an idle broker. */
export function isAtRest({ name, usedBytes, limitBytes }: MemoryPool): boolean {
  switch (name) {
    case 'requests':
    case 'responses':
    case 'forwarded':
    case 'recompressed':
    case 'proposed':
    case 'received':
    case 'copies':
    case 'sessions':
      return usedBytes === 0;
    case 'cold':
    case 'restored':
    case 'queued':
    case 'tail':
      return usedBytes <= limitBytes;
    case 'entries':
      // Trimmed by the next append.
      return true;
  }
}
