import type { Finding } from '../../admin-api/finding.ts';
import { named } from '../../broker/findings/named.ts';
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
      problem: `The export to ${counted(failing.length, 'table')} fails: ${named(failing.map((each) => each.table))}`,
      cause: `${table}: ${status.problem}`,
      consequence: 'The tables get no new rows. Retention and compaction wait for the export, so disks fill up',
      remedy: 'flotilla lake status gives the reason for each table. The export resumes by itself once that is fixed',
    };
  }
  const late = exports.filter(({ status }) => status.lagMs > LAKE_LAG_MS_MAX);
  if (late.length > 0) {
    yield {
      code: 'tables-late',
      severity: 'warning',
      problem: `${counted(late.length, 'table')} miss records of more than half an hour: ${late.map(({ table }) => table).join(', ')}`,
      cause: 'The export is paused, or can not write',
      consequence: 'Records are held back from retention, and disks fill up',
      remedy: 'flotilla lake status, and what it says',
    };
  }
}
