import { visibleTopicConfigs } from '../../client/configs.ts';
import { DELAY_MAX, DELAYS } from '../../client/expect-delays.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { runAtIn, runAtProblem } from '../../kafka-protocol/run-at-header.ts';
import type { InputRecord } from './input/input-records.ts';
import { mapLines } from './input/map-lines.ts';

/**
 * Passes the records on, and throws at the line of one whose time the broker would reject along with its whole batch.
 * The topic's configs are read only if a record has a time. Without delays, the header is ordinary data.
 */
export function checkRunAt(
  client: KafkaClient,
  topic: string,
  batches: AsyncIterable<InputRecord[]>,
): AsyncGenerator<InputRecord[]> {
  let configs: ReadonlyMap<string, string | null> | undefined;
  async function* withConfigs(): AsyncGenerator<InputRecord[]> {
    for await (const records of batches) {
      if (configs === undefined && records.some(({ headers = [] }) => runAtIn(headers) !== undefined))
        configs = await visibleTopicConfigs(client, topic);
      yield records;
    }
  }
  return mapLines(withConfigs(), (record) => {
    if (configs?.get(DELAYS)?.trim().toLowerCase() !== 'true') return record;
    const latestMs = client.clock.wallMs() + Number(configs.get(DELAY_MAX));
    const problem = runAtProblem(runAtIn(record.headers ?? []), latestMs);
    if (problem !== undefined) throw new Error(problem);
    return record;
  });
}
