import type { NamedHole } from '../../admin-api/restore.ts';
import { CONSUMER_OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import { print, style } from '../terminal.ts';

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
  const unknown = holes.flatMap(({ topic, partition, unknownOutcomes = [] }) =>
    unknownOutcomes.map(
      ({ from, to, restoredAs }) =>
        `${topic}-${partition} has transactional records at offsets ${from} to ${to - 1} that may have been committed or aborted. They are restored as ${restoredAs}`,
    ),
  );
  for (const line of unknown.slice(0, LINES_MAX)) print(`${style('yellow', 'Unknown outcome')}: ${line}`);
  if (unknown.length > LINES_MAX) print(`… and ${unknown.length - LINES_MAX} more (--json shows all)`);
  if (holes.some(({ unknownOutcomes }) => unknownOutcomes?.some(({ restoredAs }) => restoredAs === 'aborted'))) {
    print(
      'Compaction removes aborted records, but the backup still has them. To inspect those of a compacted topic, restore it under another name with --topic, --as, --skip-damaged and --assume-committed',
    );
  }
}

/** Explains why a running restore cannot finish. */
export function describeStall(damaged: readonly NamedHole[], wasSkipTried: boolean): string {
  const lines = damaged
    .slice(0, LINES_MAX)
    .map(
      ({ topic, partition, from, to, isStateLost, problem }) =>
        `${topic}-${partition} cannot get ${isStateLost ? 'its state' : `offsets ${from} to ${to - 1}`}: ${problem}`,
    );
  if (damaged.length > LINES_MAX) lines.push(`… and ${damaged.length - LINES_MAX} more (--json shows all)`);
  const skip = wasSkipTried ? '' : ' To give up these offsets instead, run the command again with --skip-damaged.';
  const advice = `The restore continues, and finishes if you replace the objects with intact copies.${skip}`;
  return ['The backup is damaged.', ...lines, advice].join('\n');
}
