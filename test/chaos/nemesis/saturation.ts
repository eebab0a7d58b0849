/** Large batches arrive as fast as the brokers take them, so that they stay in kept WAL segments. */
import { writeWhile, wrongOffsets } from '../../support/clients/large-batches.ts';
import { createTopic, deleteTopic, parseEndpoints } from '../../support/clients/raw-client.ts';
import { losePowerOnce } from './disk-faults.ts';
import type { NemesisContext } from './nemesis.ts';

const TOPIC = 'saturating';
/** It gets as many bytes and is deleted, so the power also fails while holes are filled. */
const PASSING = 'passing';
const PARTITIONS = 2;
/** So much has stayed in kept segments on every broker before the power fails. */
const KEPT_BYTES = 5e6;

export async function losePowerWhenSaturated(context: NemesisContext): Promise<void> {
  const { cluster } = context;
  const endpoints = parseEndpoints(cluster.bootstrap.join(','));
  const all = async (name: string, least: number): Promise<boolean> =>
    (await Promise.all(cluster.ids.map((id) => context.metric(id, name)))).every((value = 0) => value >= least);
  const load = async (topic: string, goesOn: () => boolean) => {
    await createTopic(endpoints[0]!, { name: topic, partitions: PARTITIONS, replicationFactor: 3 });
    const targets = Array.from({ length: PARTITIONS }, (_, partition) => ({ endpoints, topic, partition }));
    return { targets, written: Promise.all(targets.map((target) => writeWhile(target, goesOn))) };
  };
  const { targets, written } = await load(TOPIC, () => context.hasTime);
  let [losses, lossesWhileFilling] = [0, 0];
  for (let round = 0; context.hasTime; round++) {
    let isPassing = true;
    const passing = await load(`${PASSING}-${round}`, () => isPassing && context.hasTime);
    while (context.hasTime && !(await all('kept_batch_bytes_total', KEPT_BYTES))) await context.sleep(200);
    isPassing = false;
    await passing.written;
    if (!context.hasTime) break;
    await deleteTopic(endpoints[0]!, `${PASSING}-${round}`);
    const untilMs = performance.now() + (round % 2) * 8_000;
    while (performance.now() < untilMs && !(await all('kept_filled_bytes_total', 1))) await context.sleep(50);
    if (await all('kept_filled_bytes_total', 1)) lossesWhileFilling++;
    await losePowerOnce(context);
    losses++;
  }
  const acknowledged = await written;
  for (const [at, target] of targets.entries()) {
    const wrong = await wrongOffsets(target, acknowledged[at]!);
    if (wrong.length > 0) context.failures.push(`${TOPIC}-${at} has lost or changed offsets ${wrong.slice(0, 10)}`);
  }
  if (losses === 0) context.failures.push('The brokers never kept a segment');
  context.notes.push(
    `${acknowledged.flat().length} large batches were acknowledged. Holes were being filled at ${lossesWhileFilling} of ${losses} power losses`,
  );
}
