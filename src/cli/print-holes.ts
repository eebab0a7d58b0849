import type { NamedHole } from '../admin-api/restore.ts';
import { CONSUMER_OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from '../kafka-protocol/internal-topics.ts';
import { print, style } from './terminal.ts';

const LINES_MAX = 20;
const LOST_WITH_STATE = new Map([
  [CONSUMER_OFFSETS_TOPIC, 'has lost the committed offsets of its groups'],
  [TRANSACTION_STATE_TOPIC, 'has lost the outcome of its last transactions, which may be only partly restored'],
]);

export function printHoles(holes: readonly NamedHole[]): void {
  for (const { topic, partition, from, to, isStateLost, problem } of holes.slice(0, LINES_MAX)) {
    const records = from < to ? `begins at offset ${to}, without ${from} to ${to - 1}` : '';
    const coordinator = LOST_WITH_STATE.get(topic) ?? 'has lost its producer state';
    const state = isStateLost ? coordinator : '';
    const what = [records, state].filter((text) => text !== '').join(', and ');
    const loss = partition < 0 ? `The ${topic} has lost its schemas` : `${topic}-${partition} ${what}`;
    print(`${style('yellow', 'Corrupt')}: ${loss}. ${problem}`);
  }
  if (holes.length > LINES_MAX) print(`… and ${holes.length - LINES_MAX} more (--json shows all)`);
}
