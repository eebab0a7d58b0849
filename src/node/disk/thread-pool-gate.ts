/**
 * Limits use of Node's I/O thread pool. WAL operations start at once, and two threads are reserved for them. A large
 * pool also reserves threads for DNS, since an unanswered lookup blocks one for seconds.
 */

/** Large, because threads mostly wait in fsyncs of partition files, which the file system completes in batches. */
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

  /** Runs `start` when a thread is available. It must call `ended` exactly once. */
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

export function threadPoolSize(): number {
  const configured = Number.parseInt(process.env.UV_THREADPOOL_SIZE ?? '', 10);
  return Number.isInteger(configured) && configured > 0 ? configured : DEFAULT_POOL_SIZE;
}
