/** The ways in which a restored topic can mislead its consumers, each with the safe alternative. */
import type { FoundTopic } from '../../admin-api/restore.ts';

export function restoreRisks(found: FoundTopic): string[] {
  if (found.isRepeat || !found.isInBackup) return [];
  const { behind, incomplete, mayTearTransactions, consistentPoint, schemas } = found;
  const risks: string[] = [];
  if (behind + incomplete > 0 || mayTearTransactions) {
    const risk = mayTearTransactions ? 'a transaction may be incomplete' : 'consumers may miss records';
    const alternative =
      consistentPoint === undefined
        ? 'No earlier consistent point was found. If the original topic still exists, run flotilla backup now on its cluster, and restore the new point'
        : `To restore the consistent point of ${new Date(consistentPoint.startedMs).toISOString()}, which lacks all later records, use --point ${consistentPoint.point}`;
    risks.push(`The recovery point is partial, so ${risk}. ${alternative}`);
  }
  if (schemas !== undefined && schemas.leftOut.length > 0) {
    risks.push(
      `Consumers may fail or decode wrong values at records with these schema ids: ${schemas.leftOut.map(({ id }) => id).join(', ')}. To keep the schemas, restore the topic with --from into a cluster that has none`,
    );
  }
  return risks;
}
