/** Kafka's performance tool for share consumers, on a backlog. */
import { expectNone } from '../../../src/client/request-error.ts';
import { alterShareGroupOffsetsApi } from '../../../src/kafka-protocol/messages/share-group-offsets.ts';
import { fill } from '../../../test/support/clients/fill.ts';
import { ShareAdmin } from '../../../test/support/clients/share-member.ts';
import type { Context, Outcome, Workload } from '../workload.ts';
import { cpuPerGigabyte, recordsPerSecond } from './figures.ts';
import { columnOf, measureTool } from './tools.ts';

const RECORD_BYTES = 200;
const RECORDS = { short: 1_000_000, full: 3_000_000 };

async function run(context: Context, threads: number): Promise<Outcome> {
  const target = await context.createTopic(1);
  const { topic } = target;
  const records = RECORDS[context.scale];
  await startGroup(context, topic);
  await fill(target, records * RECORD_BYTES, RECORD_BYTES);
  const { output, usage } = await measureTool(context, [
    ...['run', 'org.apache.kafka.tools.ShareConsumerPerformance'],
    ...['--topic', topic, '--group', topic, '--num-records', `${records}`, '--threads', `${threads}`],
    // The tool applies this to its whole run.
    ...['--timeout', '120000'],
  ]);
  if (!(columnOf(output, 'data.consumed.in.nMsg') >= records)) throw new Error(`The tool gave up: ${output}`);
  return {
    usage,
    figures: [
      recordsPerSecond(columnOf(output, 'nMsg.sec')),
      ...cpuPerGigabyte(context, usage, records * RECORD_BYTES),
    ],
  };
}

/** Otherwise Kafka would assign the partition only at the second heartbeat, and the tool would count that wait. */
async function startGroup({ bootstrap }: Context, name: string): Promise<void> {
  const { client } = new ShareAdmin(bootstrap.split(','), name);
  const body = { groupId: name, topics: [{ topicName: name, partitions: [{ partitionIndex: 0, startOffset: 0 }] }] };
  const { errorCode } = await client
    .askCoordinator(name, { api: alterShareGroupOffsetsApi, body, codeOf: (response) => response.errorCode })
    .finally(() => client.close());
  expectNone(`Group ${name}`, errorCode);
}

export const shareConsumer: Workload = {
  name: 'share-consumer',
  about: `kafka-share-consumer-perf-test with its defaults: a backlog of records of ${RECORD_BYTES} B in one partition`,
  everyday: false,
  cells: () =>
    [1, 4].map((threads) => ({
      id: `share-consumer-${threads}`,
      label: threads === 1 ? 'one consumer' : `${threads} consumers`,
      run: (context) => run(context, threads),
    })),
};
