/** Lists the group's jobs, and retries or discards its dead ones, with the client of the command line. */
import { KafkaClient } from '../../../../src/client/kafka-client.ts';
import { openJobGroup } from '../../../../src/client/operations/jobs/ask-jobs.ts';
import { handleDeadJobs } from '../../../../src/client/operations/jobs/handle-dead-jobs.ts';
import { STATES_WITH_LISTS } from '../../../../src/client/operations/jobs/job.ts';
import { listJobs } from '../../../../src/client/operations/jobs/list-jobs.ts';
import { InvariantError } from '../../../../src/std/assert.ts';
import type { VirtualClient } from '../virtual-client.ts';
import { QUEUE_GROUP } from './queue-plan.ts';
import { WorkerProcess } from './worker-process.ts';

const PAUSE_MS = 1_500;
const TIMEOUT_MS = 3_000;

export class JobOperator {
  phase: 'erratic' | 'draining' | 'stopped' = 'erratic';
  readonly #client: VirtualClient;

  constructor(client: VirtualClient) {
    this.#client = client;
  }

  /** Each command runs in a process of its own, which may crash at any time. So commands also overlap. */
  async run(): Promise<void> {
    const { random, tempo, broken } = this.#client.options;
    const processes: WorkerProcess[] = [];
    while (this.phase === 'erratic') {
      const process = new WorkerProcess(this.#client.options);
      this.#command(process).catch((error: unknown) => {
        if (error instanceof TypeError || error instanceof InvariantError) broken(error);
      });
      processes.push(process);
      // A pause of the calm period must not outlast it by minutes.
      for (let ms = random.below(PAUSE_MS * tempo.scale); ms >= 0 && this.phase === 'erratic'; ms -= PAUSE_MS)
        await this.#client.sleep(Math.min(ms, PAUSE_MS));
      if (processes.length > 2) void processes.shift()!.crash();
    }
    for (const process of processes) void process.crash();
  }

  async #command(process: WorkerProcess): Promise<void> {
    const { random, bootstrap, network } = this.#client.options;
    const { login } = network;
    const machine = process.newMachine();
    const client = new KafkaClient({
      ...machine,
      bootstrap: bootstrap.map((port) => ({ host: 'broker', port })),
      clientId: 'operator',
      timeoutMs: TIMEOUT_MS,
      login: login && { credentials: login, random: machine.random },
    });
    const { signal } = new AbortController();
    const state = random.pick(STATES_WITH_LISTS);
    const how = random.pick(['retried', 'retried', 'discarded'] as const);
    try {
      const group = await openJobGroup(client, QUEUE_GROUP);
      await handleDeadJobs(client, group, { how, selection: {}, isDryRun: false, isForced: true, signal });
      await listJobs(client, group, { state, limit: 20, signal });
    } finally {
      client.close();
    }
  }
}
