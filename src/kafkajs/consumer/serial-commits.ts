/**
 * The bug: a consumer waits for an automatic commit after each partition's batch, so a fetch of a hundred partitions
 * takes a hundred round trips. Here batches that are handled in quick succession share a commit.
 */
import type { Batch } from 'kafkajs';
import { wrap } from '../wrap.ts';
import type { Offsets, Runner } from './internals.ts';

/** A commit is sent at most this long after its first batch began. A slower batch is committed as soon as it ends. */
const WINDOW_MS = 20;

export function repairSerialCommits(runner: Runner): void {
  if (!runner.autoCommit) return;
  const group = runner.consumerGroup;
  let windowEndMs: number | undefined;
  let timer: NodeJS.Timeout | undefined;
  let isOwed = false;
  let inFlight: Promise<void> | undefined;
  const inHandler = new Set<Batch>();

  /** `eachBatch` may resolve offsets before it has stored its results. */
  function finishedOffsets(): Offsets {
    const open = new Set(Array.from(inHandler, ({ topic, partition }) => `${topic}/${partition}`));
    const topics = group.uncommittedOffsets().topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.filter(({ partition }) => !open.has(`${topic}/${partition}`)),
    }));
    return { topics: topics.filter(({ partitions }) => partitions.length > 0) };
  }

  async function flush(): Promise<void> {
    clearTimeout(timer);
    timer = undefined;
    if (inFlight) await inFlight;
    if (!isOwed) return inFlight;
    isOwed = false;
    windowEndMs = undefined;
    try {
      inFlight = group.commitOffsets(finishedOffsets());
      await inFlight;
    } finally {
      inFlight = undefined;
    }
  }

  /** After an error the commit is still owed, so the next fetch repeats it. */
  function tryToFlush(): Promise<void> {
    return flush().catch(() => {
      isOwed = true;
    });
  }

  const { eachBatch } = runner;
  runner.eachBatch &&= async (payload): Promise<void> => {
    const { batch } = payload;
    inHandler.add(batch);
    try {
      await eachBatch!.call(runner, payload);
    } finally {
      inHandler.delete(batch);
    }
  };
  wrap(runner, 'handleBatch', (handle, batch) => {
    if (!batch.isEmpty()) windowEndMs ??= performance.now() + WINDOW_MS;
    // The process may be about to end, so an error does not wait for the window.
    return handle(batch).catch(async (error: unknown) => {
      await tryToFlush();
      throw error;
    });
  });
  runner.autoCommitOffsets = async (): Promise<void> => {
    isOwed = true;
    const leftMs = (windowEndMs ?? 0) - performance.now();
    if (leftMs <= 0) await flush();
    else timer ??= setTimeout(tryToFlush, leftMs);
  };
  // A seek takes effect in a fetch.
  wrap(runner, 'fetch', (fetch, nodeId) => flush().then(() => fetch(nodeId)));
  wrap(runner.fetchManager, 'start', (start) => start().finally(tryToFlush));
  wrap(group, 'joinAndSync', (join) => tryToFlush().then(join));
}
