import type { Long } from './exact-json.ts';
import { ancestorsOf, snapshotById, type TableMetadata } from './table-metadata.ts';

/**
 * Whether `from` is `ancestor` or descends from it; `unknown` if snapshots between them have expired. An undefined
 * `ancestor` is the empty table.
 */
export function descends(
  metadata: TableMetadata,
  from: Long | undefined,
  ancestor: Long | undefined,
): 'yes' | 'no' | 'unknown' {
  if (from === ancestor) return 'yes';
  if (from === undefined) return 'no';
  const number = snapshotById(metadata, ancestor)?.['sequence-number'];
  let parent: Long | null | undefined = from;
  for (const snapshot of ancestorsOf(metadata, from)) {
    if (snapshot['snapshot-id'] === ancestor) return 'yes';
    if (number !== undefined && snapshot['sequence-number'] <= number) return 'no';
    parent = snapshot['parent-snapshot-id'];
  }
  if (parent !== undefined && parent !== null) return parent === ancestor ? 'yes' : 'unknown';
  return ancestor === undefined ? 'yes' : 'no';
}
