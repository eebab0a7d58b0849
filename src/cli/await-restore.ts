import { askController } from '../client/ask-controller.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { restoreApi } from '../kafka-protocol/messages/restore.ts';
import { nodeTimers } from '../node/node-time.ts';
import { sleep } from '../std/sleep.ts';
import { print, printError, progress } from './terminal.ts';

interface Status {
  /** False: the answer takes longer. */
  readonly isDone?: boolean;
  readonly isComplete: boolean;
  /** Every partition has a leader: who is away gets its replicas when it is back. */
  readonly isServing?: boolean;
  readonly brokers: readonly { readonly broker: number; readonly replicas?: number; readonly problem?: string }[];
}

const LOOK_MS = 500;

/** Resolves when all replicas have their records, but for those of brokers that are away from a topic that is served. Says meanwhile when clients are served, how many replicas wait, and which brokers have problems. `command`: of which restore. */
export async function untilRestored(
  client: KafkaClient,
  { json, command, options }: { readonly json: boolean; readonly command: string; readonly options: object },
): Promise<void> {
  let said = '';
  let wasServing = false;
  for (;;) {
    const {
      isDone,
      isComplete,
      isServing = false,
      brokers,
    } = await askController<Status>(client, restoreApi, { command, options });
    if (isDone === false) continue;
    if (isComplete) break;
    const left = brokers.reduce((sum, { replicas = 0 }) => sum + replicas, 0);
    if (!json && isServing && !wasServing) {
      progress('');
      print('Clients can use it now. Brokers read from the backup what they have not copied yet');
    }
    wasServing ||= isServing;
    if (!json) progress(`${left} replicas ${isServing ? 'copy' : 'wait for'} their records`);
    const problems = brokers.filter(({ problem }) => problem !== undefined);
    const text = problems.map(({ broker, problem }) => `Broker ${broker}: ${problem}`).join('\n');
    if (text !== said && text !== '') printError(text);
    const isAway = ({ replicas, problem }: Status['brokers'][number]): boolean =>
      replicas === undefined && problem !== undefined;
    if (isServing === true && brokers.every((broker) => broker.replicas === 0 || isAway(broker))) break;
    said = text;
    await sleep(nodeTimers, LOOK_MS);
  }
  progress('');
}
