import { Worker } from 'node:worker_threads';
import type { Call, ToBrokers, ToCaller } from './messages.ts';

type Outcome = { readonly result: unknown } | { readonly message: string };

/** The caller's end of the thread in which brokers run. It keeps the process alive only while it has a cluster. */
export class BrokerThread {
  readonly #worker: Worker;
  readonly #calls = new Map<number, (outcome: Outcome) => void>();
  /** The receivers of the log, by cluster. */
  readonly #clusters = new Map<number, ((line: string) => void) | undefined>();
  #lastId = 0;
  #end: Outcome | undefined;

  constructor(program: string) {
    // The runner's flags would load its hooks and transforms once more.
    this.#worker = new Worker(program, { execArgv: [] });
    this.#worker.on('message', (message: ToCaller) => this.#receive(message));
    this.#worker.on('error', (error: Error) => this.#ended(error.stack ?? error.message));
    this.#worker.on('exit', (code) => this.#ended(`exit code ${code}`));
    this.#worker.unref();
  }

  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  addCluster(log: ((line: string) => void) | undefined): number {
    this.#clusters.set(++this.#lastId, log);
    this.#worker.ref();
    return this.#lastId;
  }

  removeCluster(cluster: number): void {
    this.#clusters.delete(cluster);
    if (this.#clusters.size === 0) this.#worker.unref();
  }

  async call(call: Call, signal?: AbortSignal): Promise<unknown> {
    signal?.throwIfAborted();
    const id = ++this.#lastId;
    const cancel = (): void => this.#post({ kind: 'cancel', id });
    try {
      this.#post({ kind: 'call', id, ...call });
    } catch (cause) {
      throw new Error(`${call.method}: An argument holds a promise or a function. Is an await missing?`, { cause });
    }
    signal?.addEventListener('abort', cancel);
    const outcome = this.#end ?? (await new Promise<Outcome>((resolve) => this.#calls.set(id, resolve)));
    this.#calls.delete(id);
    signal?.removeEventListener('abort', cancel);
    if ('result' in outcome) return outcome.result;
    signal?.throwIfAborted();
    // Thrown after the await, its stack leads to the line of the test.
    throw new Error(`${call.method}: ${outcome.message}`);
  }

  #post(message: ToBrokers): void {
    this.#worker.postMessage(message);
  }

  #receive(message: ToCaller): void {
    if (message.kind === 'log') this.#clusters.get(message.cluster)?.(message.line);
    else if (message.kind !== 'idle') this.#calls.get(message.id)?.(message);
    else if (this.#clusters.size === 0) {
      this.#ended('it was idle');
      void this.#worker.terminate();
    }
  }

  #ended(reason: string): void {
    this.#end ??= { message: `The thread of the brokers has ended: ${reason}` };
    for (const settle of this.#calls.values()) settle(this.#end);
  }
}
