/** Runs a program in a worker thread, which starts on the first call and restarts on the next call after a crash. */
import type { Worker } from 'node:worker_threads';
import { type Thread, ThreadLimitError, type ThreadMessage } from '../std/thread.ts';
import { type PackedMessage, pack, unpack } from './packed-message.ts';
import { threadCpuMs } from './thread-cpu.ts';

/** A call that ran for less than this share of its time limit was starved, and is not to blame. */
const STARVED_SHARE = 0.25;

interface Started {
  readonly kind: 'started';
  readonly threadPath: string | undefined;
}

export type ThreadAnswer =
  | Started
  | { readonly kind: 'answered'; readonly message: PackedMessage }
  | { readonly kind: 'failed'; readonly reason: string };

interface Running {
  readonly worker: Worker;
  /** Resolves when the program is loaded. */
  readonly started: Promise<Started>;
  /** Settles the call in progress. */
  settle: { resolve(message: ThreadMessage): void; reject(error: Error): void } | undefined;
}

export class NodeThread implements Thread {
  readonly #startWorker: () => Worker;
  readonly #timeLimitMs: number | undefined;
  #running: Running | undefined;
  /** Serializes calls. */
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  /** The worker must call `serveThread`. A call that exceeds the limit ends it. Its start does not count. */
  constructor(startWorker: () => Worker, timeLimitMs?: number) {
    this.#timeLimitMs = timeLimitMs;
    this.#startWorker = startWorker;
  }

  call(message: ThreadMessage): Promise<ThreadMessage> {
    const answer = this.#last.then(() => this.#call(message));
    this.#last = answer.catch(() => undefined);
    return answer;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#running?.worker.terminate();
    await this.#last;
  }

  async #call(message: ThreadMessage): Promise<ThreadMessage> {
    if (this.#isClosed) throw this.#closed();
    const { message: packed, transfer } = await pack(message, false);
    if (this.#isClosed) throw this.#closed();
    this.#running ??= this.#start();
    const running = this.#running;
    const { worker } = running;
    // Only a busy thread keeps the process alive.
    worker.ref();
    const limitMs = this.#timeLimitMs;
    const giveUp = (error: Error): void => {
      this.#running = undefined;
      running.settle?.reject(error);
      void worker.terminate();
    };
    let timer: NodeJS.Timeout | undefined;
    void running.started.then(({ threadPath }) => {
      if (limitMs === undefined || running.settle === undefined) return;
      const cpuBeforeMs = threadCpuMs(threadPath);
      timer = setTimeout(() => giveUp(timeoutError(limitMs, threadCpuMs(threadPath) - cpuBeforeMs)), limitMs);
    });
    try {
      return await new Promise<ThreadMessage>((resolve, reject) => {
        running.settle = { resolve, reject };
        worker.postMessage(packed, transfer);
      });
    } finally {
      clearTimeout(timer);
      running.settle = undefined;
      worker.unref();
    }
  }

  #start(): Running {
    const worker = this.#startWorker();
    const started = new Promise<Started>((resolve) => worker.once('message', resolve));
    const running: Running = { worker, started, settle: undefined };
    let cause: unknown;
    worker.on('message', (answer: ThreadAnswer) => {
      if (answer.kind === 'answered') running.settle?.resolve(unpack(answer.message));
      else if (answer.kind === 'failed') running.settle?.reject(new Error(answer.reason));
    });
    worker.on('messageerror', (error) => running.settle?.reject(error));
    worker.on('error', (error) => {
      cause = error;
    });
    worker.on('exit', (code) => {
      if (this.#running === running) this.#running = undefined;
      const what = cause instanceof Error ? cause.message : `exit code ${code}`;
      const Failure = (cause as NodeJS.ErrnoException)?.code === 'ERR_WORKER_OUT_OF_MEMORY' ? ThreadLimitError : Error;
      running.settle?.reject(this.#isClosed ? this.#closed() : new Failure(`The thread ended: ${what}`, { cause }));
    });
    return running;
  }

  #closed(): Error {
    return new Error('The thread is closed');
  }
}

function timeoutError(limitMs: number, cpuMs: number): Error {
  if (cpuMs >= STARVED_SHARE * limitMs) return new ThreadLimitError(`It took more than ${limitMs / 1000} s`);
  return new Error(`The broker was too busy to finish this within ${limitMs / 1000} s. Try again`);
}
