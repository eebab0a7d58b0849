import type { Left } from '../admin-api/restore.ts';
import { RESTORE } from '../admin-api/restore.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { runCommand } from '../client/run-command.ts';
import { nodeTimers } from '../node/node-time.ts';
import { counted } from '../std/counted.ts';
import { sleep } from '../std/sleep.ts';
import { print, printError, progress } from './terminal.ts';

const POLL_MS = 500;

/**
 * Reports the progress of a cluster or topic restore, and resolves when all replicas have their records. Once clients
 * are being served, it does not wait for offline brokers.
 */
export async function untilRestored(client: KafkaClient, json: boolean, topic?: string): Promise<void> {
  let said = '';
  let wasServing = false;
  for (;;) {
    const status = await (topic === undefined
      ? runCommand(client, RESTORE.status, {})
      : runCommand(client, RESTORE.topicStatus, { topic }));
    if (!('brokers' in status)) throw new Error('The controller has no restore in progress. Run the command again');
    const { isComplete, isServing = false, brokers } = status;
    if (isComplete) break;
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
}
