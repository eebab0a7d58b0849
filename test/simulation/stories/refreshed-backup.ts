/** A deleted key must not come back while the backup of a compacted partition is replaced piece by piece. */
import { ok } from 'node:assert/strict';
import { INTERVAL_MS, isRefresh, overgrown } from '../backup/compacted-backup.ts';

/** Before the last extent is replaced, compaction removes tombstones whose values the earlier ones have kept. */
export async function compactedDuringRefresh(): Promise<void> {
  const stage = await overgrown(75);
  const { end } = stage.log.now;
  let isCompacted = false;
  stage.cluster.changeRequest = (request) => {
    if (!isRefresh(request) || request.to !== end) return request;
    // Tombstones go in the compaction after the one that reaches them.
    for (const to of [end - 2, end - 1]) stage.compact(to);
    isCompacted = true;
    return request;
  };
  await stage.time.runFor(10 * INTERVAL_MS);
  ok(isCompacted, 'The refresh does not reach the last extent');
  await stage.expectPointsToRestore();
}

/** The refresh begins at a leader whose files are not compacted yet. They are by its tenth request. */
export async function refreshAtLaggingLeader(): Promise<void> {
  const stage = await overgrown();
  const { log } = stage;
  log.append(1, stage.time.wallMs());
  stage.compact();
  let requests = 0;
  stage.cluster.changeRequest = (request) => {
    if (isRefresh(request)) log.compactionMs = ++requests < 10 ? Number.POSITIVE_INFINITY : 0;
    return request;
  };
  await stage.time.runFor(20 * INTERVAL_MS);
  ok((await stage.row()).compaction?.refresh === undefined && requests > 10, 'The refresh does not end');
  await stage.expectPointsToRestore();
}
