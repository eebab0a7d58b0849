/** Counts rejects by reason, reading a limited number of files and rows. */
import type { RejectReason, RejectsSummary } from '../../../admin-api/lake.ts';
import type { LiveFile } from './live-files.ts';

const COLUMNS = [['partition'], ['offset'], ['timestamp'], ['reason']];
const FILES_MAX = 100;
const ROWS_MAX = 100_000;
const REASONS_MAX = 20;
/** Groups reasons that differ only in quoted values and positions. */
const PARTICULARS = /".*"|-?\b\d[\d.e+-]*\u2026?/gis;

export async function summarizeRejects(files: AsyncIterable<Pick<LiveFile, 'rows'>>): Promise<RejectsSummary> {
  const reasons = new Map<string, RejectReason>();
  const summary = (isRead: boolean): RejectsSummary => ({
    reasons: [...reasons.values()].sort((a, b) => b.records - a.records).slice(0, REASONS_MAX),
    isComplete: isRead && reasons.size <= REASONS_MAX,
  });
  let filesRead = 0;
  let rowsRead = 0;
  for await (const file of files) {
    if (++filesRead > FILES_MAX) return summary(false);
    for await (const { columns, isDeleted } of file.rows(COLUMNS)) {
      const [partitions, offsets, timestamps, texts] = columns;
      for (const [row, partition] of partitions!.entries()) {
        if (++rowsRead > ROWS_MAX) return summary(false);
        if (isDeleted(row)) continue;
        const reason = Buffer.from(texts![row] as Uint8Array).toString();
        const timeMs = Math.floor(Number(timestamps![row]) / 1000);
        const kind = reason.replace(PARTICULARS, '');
        const known = reasons.get(kind);
        const oldest =
          known !== undefined && known.firstMs <= timeMs
            ? known
            : { reason, partition: Number(partition), offset: Number(offsets![row]), firstMs: timeMs };
        reasons.set(kind, {
          ...oldest,
          records: (known?.records ?? 0) + 1,
          lastMs: Math.max(timeMs, known?.lastMs ?? timeMs),
        });
      }
    }
  }
  return summary(true);
}
