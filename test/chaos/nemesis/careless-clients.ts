/**
 * Two careless kafkajs programs run while brokers are killed. One never disconnects its producers, and the other
 * creates an idempotent producer for each record. A bystander keeps connecting, and writes to the same partition.
 */
import kafkajs, { type Kafka, type Producer } from 'kafkajs';
import { readTopics } from '../../../src/local/demo/read-topics.ts';
import { createTopic } from '../../support/clients/raw-client.ts';
import type { NemesisContext } from './nemesis.ts';
import { killByRole } from './process-faults.ts';

export const CARELESS_CONNECTIONS_MAX = 200;
const TOPIC = 'careless';
const PAUSE_MS_MAX = 15_000;

interface Program {
  readonly clientId: string;
  /** Otherwise it is idempotent, and disconnects. */
  readonly isForgetful: boolean;
  readonly concurrency: number;
  readonly paceMs: number;
}

const FORGETFUL: Program = { clientId: 'forgetful', isForgetful: true, concurrency: 8, paceMs: 100 };
const FUNCTION: Program = { clientId: 'function', isForgetful: false, concurrency: 4, paceMs: 100 };
const BYSTANDER: Program = { clientId: 'bystander', isForgetful: false, concurrency: 1, paceMs: 500 };

interface Outcome {
  readonly program: Program;
  readonly acknowledged: readonly string[];
  readonly attempts: number;
  readonly longestPauseMs: number;
}

export async function killBesideCarelessClients(context: NemesisContext): Promise<void> {
  await createTopic(context.cluster.endpoints[0]!, { name: TOPIC, partitions: 1, replicationFactor: 3 });
  const forgotten: Producer[] = [];
  try {
    const [outcomes] = await Promise.all([
      Promise.all([FORGETFUL, FUNCTION, BYSTANDER].map((program) => run(context, program, forgotten))),
      killWhenFull(context),
    ]);
    await judge(context, outcomes);
  } finally {
    await Promise.allSettled(forgotten.map((producer) => producer.disconnect()));
  }
}

/** A run that never reaches the limit has no fault, and so is inconclusive. */
async function killWhenFull(context: NemesisContext): Promise<void> {
  const { cluster } = context;
  const isFull = async (id: number): Promise<boolean> => {
    const response = await fetch(`http://${cluster.address(id, 'http')}/metrics`);
    return /^flotilla_limit_(evictions|rejections)_total\{.*limit="connections".*\} [1-9]/m.test(await response.text());
  };
  while (context.hasTime && !(await Promise.all(cluster.ids.map(isFull))).includes(true)) await context.sleep(1_000);
  await killByRole(context, ['gateway', 'leader', 'any']);
}

async function run(context: NemesisContext, program: Program, forgotten: Producer[]): Promise<Outcome> {
  const { clientId, isForgetful, concurrency, paceMs } = program;
  const kafka = clientOf(context, clientId);
  const acknowledged: string[] = [];
  let attempts = 0;
  let longestPauseMs = 0;
  let acknowledgedMs = performance.now();
  const repeat = async (): Promise<void> => {
    while (context.hasTime) {
      const value = `${clientId}-${attempts++}`;
      const producer = kafka.producer({
        idempotent: !isForgetful,
        createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
      });
      const isSent = await send(producer, value);
      longestPauseMs = Math.max(longestPauseMs, Math.round(performance.now() - acknowledgedMs));
      if (isSent) {
        acknowledged.push(value);
        acknowledgedMs = performance.now();
      }
      if (isForgetful) forgotten.push(producer);
      else await producer.disconnect();
      await context.sleep(paceMs);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, repeat));
  return { program, acknowledged, attempts, longestPauseMs };
}

async function send(producer: Producer, value: string): Promise<boolean> {
  try {
    await producer.connect();
    await producer.send({ topic: TOPIC, messages: [{ key: 'key', value }] });
    return true;
  } catch {
    return false;
  }
}

async function judge(context: NemesisContext, outcomes: readonly Outcome[]): Promise<void> {
  const { notes, failures } = context;
  const stored = Map.groupBy(await readTopics(clientOf(context, 'reader'), [TOPIC]), ({ value }) => value);
  for (const { program, acknowledged, attempts, longestPauseMs } of outcomes) {
    const summary = `${program.clientId}: ${acknowledged.length} of ${attempts} acknowledged, longest pause ${longestPauseMs} ms`;
    notes.push(summary);
    if (program === BYSTANDER && longestPauseMs > PAUSE_MS_MAX) failures.push(summary);
    for (const value of acknowledged) {
      const copies = stored.get(value)?.length ?? 0;
      if (copies === 0 || (copies > 1 && !program.isForgetful)) failures.push(`${value} is stored ${copies} times`);
    }
  }
}

function clientOf({ cluster }: NemesisContext, clientId: string): Kafka {
  return new kafkajs.Kafka({ brokers: cluster.bootstrap, clientId, logLevel: kafkajs.logLevel.NOTHING });
}
