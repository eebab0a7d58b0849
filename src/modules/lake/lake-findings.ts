import type { Finding } from '../../admin-api/finding.ts';
import { advise } from '../../admin-api/finding.ts';
import { describeSplit } from '../../admin-api/lake.ts';
import { named } from '../../broker/findings/named.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { counted } from '../../std/counted.ts';
import type { TableExport } from './exported-tables.ts';

const LAKE_LAG_MS_MAX = 1_800_000;

export function* lakeFindings(exports: readonly TableExport[]): Generator<Finding> {
  const failing = exports.filter(({ status }) => status.problem !== undefined);
  if (failing.length > 0) {
    const { table, status } = failing[0]!;
    yield {
      code: 'export-failing',
      severity: 'warning',
      problem: `The export to ${counted(failing.length, 'table')} is failing: ${named(failing.map((each) => each.table))}`,
      cause: `${table}: ${status.problem}`,
      consequence: 'The tables get no new rows. Retention and compaction wait for the export, so disks fill up',
      ...advise('Fix the cause, and the export resumes. To see it for each table', 'flotilla lake status'),
    };
  }
  const rejecting = exports.filter(({ status }) => status.isRejecting);
  if (rejecting.length > 0) {
    yield {
      code: 'export-rejects',
      severity: 'warning',
      problem: `The export to ${counted(rejecting.length, 'table')} rejected records in the last hour: ${named(rejecting.map(({ table }) => table))}`,
      cause:
        'The records are not valid JSON, name no known schema, cannot be decoded, or do not fit a table without _kafka_rest',
      consequence: 'They are kept in the dead-letter table, but queries of the main table do not see them',
      ...advise('See the reasons', flotillaCommand('lake', 'rejects', { operand: rejecting[0]!.status.topic })),
    };
  }
  const split = exports.filter(({ status }) => status.splitFields.length > 0);
  if (split.length > 0) {
    const { table, status } = split[0]!;
    yield {
      code: 'export-split-fields',
      severity: 'notice',
      problem: `A field's numbers are in two columns in ${counted(split.length, 'table')}: ${named(split.map((each) => each.table))}`,
      cause: `${table}: ${describeSplit(status.splitFields![0]!)}`,
      consequence: 'A query of only the first column leaves out the fractions',
      ...advise('Query both columns with coalesce(). To see them for each table', 'flotilla lake status'),
    };
  }
  const late = exports.filter(({ status }) => status.lagMs > LAKE_LAG_MS_MAX);
  if (late.length > 0) {
    yield {
      code: 'tables-late',
      severity: 'warning',
      problem: `The export to ${counted(late.length, 'table')} is more than half an hour behind: ${late.map(({ table }) => table).join(', ')}`,
      cause: 'The export is paused, failing or too slow',
      consequence: 'Retention waits for the export, so disks fill up',
      ...advise('Find the cause', 'flotilla lake status'),
    };
  }
}
