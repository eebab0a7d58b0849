/** Takes the outcomes of transactions that have no marker from the nearest intact states in other recovery points. */

import { decodePartitionState } from '../../../broker/partition/partition-checkpoint.ts';
import { eraOf } from '../../../std/term-era.ts';
import { ignoreDamage } from '../../bucket/backup-folder.ts';
import { nameOf } from '../../bucket/backup-keys.ts';
import type { PointRow } from '../../bucket/point.ts';
import type { FoundPoint } from '../points/restorable-point.ts';
import type { ScannedLog } from './rebuilt-state.ts';

export async function learnOutcomes({ folder, point }: FoundPoint, logs: readonly ScannedLog[]): Promise<void> {
  for (const age of ['earlier', 'later'] as const) {
    const undecided = logs.filter(({ transactions }) => transactions.undecided().length > 0);
    if (undecided.length === 0) return;
    /** The row that the search has reached for each log. */
    const reached = new Map(undecided.map((log) => [log, log.row]));
    const all = await folder.pointNumbers();
    const numbers =
      age === 'later'
        ? all.filter((each) => each > point.number)
        : all.filter((each) => each > 0 && each < point.number).reverse();
    for (const number of numbers) {
      if (reached.size === 0) break;
      const other = await folder.readPoint(number).catch(ignoreDamage);
      if (other === undefined) continue;
      const rows = new Map(other.rows.map((row) => [nameOf(row), row]));
      for (const [log, last] of [...reached]) {
        reached.delete(log);
        const row = rows.get(nameOf(last));
        if (row === undefined || !(age === 'later' ? continues(last, row) : continues(row, last))) continue;
        const state =
          row.state.key === last.state.key ? undefined : await folder.readPlace(row.state).catch(ignoreDamage);
        if (state === undefined) reached.set(log, row);
        else log.transactions.learnFrom(decodePartitionState(state), age);
      }
    }
  }
}

/** After a recovery or a rollback of all disks, a transaction can have ended in another way. */
function continues(earlier: PointRow, later: PointRow): boolean {
  const isAhead =
    later.term >= earlier.term && later.index >= earlier.index && later.logEndOffset >= earlier.logEndOffset;
  return isAhead && eraOf(later.term) === eraOf(earlier.term);
}
