/** A real cluster that exports one topic per mode and one with declared types, for third-party engines to read. */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import kafkajs, { type Admin, type Producer } from 'kafkajs';
import { ROOT } from '../support/build.ts';
import { ScriptCluster } from '../support/script-cluster.ts';
import { truePartitions } from '../support/true-partitions.ts';

const COUNT_ROWS = join(ROOT, 'test/verify/iceberg/count_rows.py');
const PORT = Number(process.env.FLOTILLA_PORT ?? 28_400);
/** By topic. */
const MODES = { plain: 'raw', fields: 'json', typed: 'json' } as const;
const TYPED_CONFIGS = [
  'iceberg.columns=cents decimal(9,2), price decimal(18,8), big decimal(38,2), noted timestamp',
  'iceberg.partition.spec=day(happened)',
];
const PARTITIONS = 3;
const BATCH = 20;

/** Topic → rows, distinct (partition, offset) pairs, distinct keys, intact rows. */
export type Counts = Readonly<Record<string, readonly number[]>>;

interface Table {
  readonly state: string;
  readonly completeUntilMs?: number;
}

const run = promisify(execFile);
export const pause = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

export class ExportingCluster {
  readonly topics = Object.keys(MODES);
  /** The value of the `amount` column, which the row counts ignore. */
  amountOf: (id: number) => number | string = (id) => id / 4;
  readonly #brokers: ScriptCluster;
  #admin: Admin | undefined;
  #producer: Producer | undefined;
  /** Record keys are the numbers below this. */
  #sent = 0;

  constructor(folder: string) {
    this.#brokers = new ScriptCluster({ directory: join(folder, 'cluster'), port: PORT });
  }

  async start(...properties: string[]): Promise<void> {
    await this.#brokers.command('start', ...properties);
    for (const [topic, mode] of Object.entries(MODES)) {
      // Leave room for other engines, which retry a commit for only a second or two.
      const configs = ['iceberg.enable=true', `iceberg.mode=${mode}`, 'iceberg.commit.interval.ms=3000'];
      if (topic === 'typed') configs.push(...TYPED_CONFIGS);
      const options = configs.flatMap((config) => ['--config', config]);
      await this.flotilla('topics', 'create', topic, '--partitions', `${PARTITIONS}`, ...options);
    }
    const kafka = new kafkajs.Kafka({ brokers: this.#brokers.bootstrap, logLevel: kafkajs.logLevel.NOTHING });
    this.#admin = kafka.admin();
    this.#producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    await Promise.all([this.#admin.connect(), this.#producer.connect()]);
  }

  /** Also after a start that failed. */
  async stop(): Promise<void> {
    await Promise.all([this.#producer?.disconnect(), this.#admin?.disconnect()]);
    await this.#brokers.command('stop').catch(() => {});
  }

  flotilla(...words: string[]): Promise<string> {
    return this.#brokers.cli(...words);
  }

  /** Sends until `faults` are over. What is not acknowledged is sent again, so a record may be in its topic twice. */
  async sendDuring(faults: () => Promise<unknown>): Promise<void> {
    let isOver = false;
    const ended = faults().finally(() => {
      isOver = true;
    });
    ended.catch(() => {});
    while (!isOver) {
      // One partition per send: kafkajs 2.2 drops records whose leader moves to a broker that has already responded.
      const partition = (this.#sent / BATCH) % PARTITIONS;
      const messages = Array.from({ length: BATCH }, (_, i) => {
        const id = this.#sent + i;
        return {
          partition,
          key: `${id}`,
          value: JSON.stringify({ id, name: `n${id}`, amount: this.amountOf(id), ...typedFields(id) }),
        };
      });
      for (const topic of this.topics) {
        const isSent = () =>
          this.#producer!.send({ topic, messages }).then(
            () => true,
            () => false,
          );
        while (!(await isSent())) await pause(200);
      }
      this.#sent += BATCH;
      await pause(100);
    }
    await ended;
  }

  /** Kills the exporter of the JSON table once all tables have data and `moment` resolves. */
  async killExporter(moment = async () => {}): Promise<void> {
    await this.untilTables(({ completeUntilMs }) => completeUntilMs !== undefined);
    const exporter = (await truePartitions(this.#brokers.bootstrap, 'fields'))[0]!.leader;
    const pid = this.#brokers.lastPid(exporter)!;
    await moment();
    process.kill(pid, 'SIGKILL');
    await pause(3000);
    await this.#brokers.command('restart', `${exporter}`);
  }

  /** Other engines do not commit to folder tables exclusively, so the export must pause for them. */
  async whilePaused<Result>(change: () => Promise<Result>): Promise<Result> {
    for (const topic of this.topics) await this.flotilla('lake', 'pause', topic);
    await this.untilTables(({ state }) => state === 'paused');
    const result = await change();
    for (const topic of this.topics) await this.flotilla('lake', 'resume', topic);
    return result;
  }

  async untilTables(condition: (table: Table) => boolean): Promise<void> {
    for (;;) {
      const tables: Table[] = JSON.parse(await this.flotilla('lake', 'status', '--json').catch(() => '[]'));
      if (tables.filter(condition).length === this.topics.length) return;
      await pause(500);
    }
  }

  /** What each engine has to find, once everything is exported. */
  async expected(): Promise<Counts> {
    const sentMs = Date.now();
    await this.untilTables(({ completeUntilMs = 0 }) => completeUntilMs > sentMs);
    const counts: Record<string, number[]> = {};
    for (const topic of this.topics) {
      const ends = await this.#admin!.fetchTopicOffsets(topic);
      const records = ends.reduce((sum, { high }) => sum + Number(high), 0);
      counts[topic] = [records, records, this.#sent, records];
    }
    return counts;
  }
}

/** count_rows.py expects these values. */
function typedFields(id: number): object {
  const happened = ['2020-01-01T23:59:59Z', Date.UTC(2020, 0, 2), null][id % 3];
  return {
    cents: -id / 100,
    price: `${id}.00000001`,
    big: `${10n ** 30n + BigInt(id)}.25`,
    noted: '2020-01-01T12:00:00',
    happened,
  };
}

/** `place` is a warehouse location or a catalog URI. `python` must have the engine installed. */
export async function countRows(
  python: 'iceberg-python' | 'duckdb-python',
  engine: string,
  options: { readonly place: string; readonly env?: NodeJS.ProcessEnv },
): Promise<Counts> {
  const topics = Object.entries(MODES).map(([topic, mode]) => `${topic}=${mode}`);
  const env = { ...process.env, TZ: 'UTC', ...options.env };
  const { stdout } = await run(python, [COUNT_ROWS, engine, options.place, ...topics], { env, maxBuffer: 2 ** 24 });
  return JSON.parse(stdout.trim().split('\n').at(-1)!);
}
