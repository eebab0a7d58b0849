/**
 * Owns who may occupy the threads that Node does file I/O on. WAL operations always start at once; all others together
 * leave it two threads, so that a flush never waits behind them. A large pool has some for the names of peers too: a look-up
 * that a name server does not answer takes a thread for seconds.
 */

/** For a broker: the threads mostly wait in fsyncs of partition files, which the file system completes together, so the more wait, the more end at once. */
export const THREAD_POOL_SIZE = 24;

/** Node's default when UV_THREADPOOL_SIZE is not set. */
const DEFAULT_POOL_SIZE = 4;
const WAL_THREADS = 2;
const LOOKUP_THREADS = 4;

export class ThreadPoolGate {
  readonly #bulkMax: number;
  #bulkRunning = 0;
  readonly #queue: (() => void)[] = [];
  #queueHead = 0;

  constructor(poolSize: number = threadPoolSize()) {
    const others = poolSize < THREAD_POOL_SIZE ? WAL_THREADS : WAL_THREADS + LOOKUP_THREADS;
    this.#bulkMax = Math.max(1, poolSize - others);
  }

  /** Bulk operations that wait for a thread. */
  get queued(): number {
    return this.#queue.length - this.#queueHead;
  }

  /** Runs `start` when a thread may be taken; it must call back exactly once when the operation ended. */
  enter(priority: 'wal' | 'bulk', start: (ended: () => void) => void): void {
    if (priority === 'wal') {
      start(() => undefined);
      return;
    }
    const run = (): void => {
      this.#bulkRunning++;
      start(() => {
        this.#bulkRunning--;
        this.#next();
      });
    };
    if (this.#bulkRunning < this.#bulkMax) run();
    else this.#queue.push(run);
  }

  #next(): void {
    const run = this.#queue[this.#queueHead];
    if (run === undefined) return;
    this.#queueHead++;
    if (this.#queueHead === this.#queue.length) {
      this.#queue.length = 0;
      this.#queueHead = 0;
    } else if (this.#queueHead > 1000) {
      this.#queue.splice(0, this.#queueHead);
      this.#queueHead = 0;
    }
    run();
  }
}

/** Threads that this process has for file I/O. */
export function threadPoolSize(): number {
  const configured = Number.parseInt(process.env.UV_THREADPOOL_SIZE ?? '', 10);
  return Number.isInteger(configured) && configured > 0 ? configured : DEFAULT_POOL_SIZE;
}
