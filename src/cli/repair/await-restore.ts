import type { Left, NamedHole } from '../../admin-api/restore.ts';
import { RESTORE } from '../../admin-api/restore.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { nodeTimers } from '../../node/node-time.ts';
import { counted } from '../../std/counted.ts';
import { sleep } from '../../std/sleep.ts';
import { print, printError, progress } from '../terminal.ts';
import { describeStall, printHoles } from './print-holes.ts';

interface WaitOptions {
  readonly json: boolean;
  readonly skipDamaged: boolean;
}

const POLL_MS = 500;

/**
 * Reports the progress of a cluster or topic restore, and resolves when all replicas have their records. Once clients
 * are being served, it does not wait for offline brokers. Returns what it skipped, and rejects at other damage.
 */
export async function untilRestored(
  client: KafkaClient,
  { json, skipDamaged }: WaitOptions,
  topic?: string,
): Promise<NamedHole[]> {
  const holes = new Map<string, NamedHole>();
  let said = '';
  let wasServing = false;
  for (;;) {
    const status = await (topic === undefined
      ? runCommand(client, RESTORE.status, {})
      : runCommand(client, RESTORE.topicStatus, { topic }));
    if (!('brokers' in status)) throw new Error('The controller has no restore in progress. Run the command again');
    const { isComplete, isServing = false, brokers } = status;
    if (isComplete) break;
    // Only a leader can skip records.
    const isStalled = brokers.some(({ stalled }) => stalled?.some(({ to }) => isServing || to === undefined));
    if (isStalled) {
      const { skipped, remaining } = await runCommand(client, RESTORE.damage, { topic, skipDamaged });
      // A follower reports the damage until it has applied the skip.
      const added = skipped.filter((hole) => !holes.has(keyOf(hole)));
      for (const hole of added) holes.set(keyOf(hole), hole);
      progress('');
      if (!json) printHoles(added);
      if (remaining.length > 0) {
        if (json) print(JSON.stringify({ isRestored: false, holes: [...holes.values()], damaged: remaining }));
        throw new Error(describeStall(remaining, skipDamaged));
      }
    }
    const left = brokers.reduce((sum, { replicas = 0 }) => sum + replicas, 0);
    if (!json && isServing && !wasServing) {
      progress('');
      print('Clients can use it now. Records that are not copied yet are served from the backup');
    }
    wasServing ||= isServing;
    if (!json)
      progress(`${counted(left, 'replica is', 'replicas are')} ${isServing ? 'copying' : 'waiting for'} their records`);
    const problems = brokers.filter(({ problem }) => problem !== undefined);
    const text = problems.map(({ broker, problem }) => `Broker ${broker}: ${problem}`).join('\n');
    if (text !== said && text !== '') printError(text);
    const isAway = ({ replicas, problem }: Left): boolean => replicas === undefined && problem !== undefined;
    if (isServing === true && brokers.every((broker) => broker.replicas === 0 || isAway(broker))) break;
    said = text;
    await sleep(nodeTimers, POLL_MS);
  }
  progress('');
  return [...holes.values()];
}

function keyOf({ topic, partition, to }: NamedHole): string {
  return `${topic} ${partition} ${to}`;
}
