import { createRequire } from 'node:module';
import type * as Queue from '../../../src/queue/queue.d.cts';
import { BOOTSTRAP } from './machines.ts';

/** Two workers of an installed package. They fail the first attempt of every tenth job. */
export class ReleasedWorkers {
  readonly done = new Set<number>();
  readonly #workers: Queue.Worker[] = [];

  /** `manifest` is the path of the package's package.json. */
  async start(manifest: string, topic: string): Promise<void> {
    const { startWorker }: typeof Queue = createRequire(manifest)('flotilla/queue');
    const options = { brokers: BOOTSTRAP, topic, group: 'workers', concurrency: 10, onError: () => {} };
    while (this.#workers.length < 2) this.#workers.push(await startWorker(options, (job) => this.#handle(job)));
  }

  get acknowledged(): number {
    return this.done.size;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#workers.splice(0).map((worker) => worker.stop()));
  }

  #handle({ value, attempt }: Queue.Job): void {
    const { n } = JSON.parse(`${value}`);
    if (n % 10 === 0 && attempt === 1) throw new Error('The first attempt fails');
    this.done.add(n);
  }
}
