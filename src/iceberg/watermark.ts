/**
 * The watermark is stored in the summary of a tagged snapshot. A copy is in the table properties, in case the catalog
 * has no tags or the tag is dropped.
 */
import { type Long, toLong } from './exact-json.ts';
import type { Watermark } from './export-table.ts';
import type { Update } from './table-change.ts';
import { ancestorsOf, MAIN, refIdOf, snapshotById, type TableMetadata } from './table-metadata.ts';

export interface WatermarkPlace {
  /** The prefix of each key: `flotilla.`. */
  readonly prefix: string;
  readonly tag: string;
}

export interface Position {
  /** The snapshot that wrote the watermark, which identifies the position. Undefined without a tag or property. */
  readonly snapshotId: Long | undefined;
  readonly watermark: Watermark | undefined;
}

/** The property with the id of the snapshot that wrote the watermark. */
const SNAPSHOT = 'snapshot-id';

export function positionOf(metadata: TableMetadata, place: WatermarkPlace): Position {
  const properties = withPrefix(metadata.properties ?? {}, place.prefix);
  const written = properties.get(SNAPSHOT);
  properties.delete(SNAPSHOT);
  const tagged = refIdOf(metadata, place.tag);
  if (tagged !== undefined) {
    const summary = withPrefix(snapshotById(metadata, tagged)?.summary ?? {}, place.prefix);
    return { snapshotId: tagged, watermark: summary.size > 0 ? summary : properties };
  }
  if (written === undefined || !/^\d{1,19}$/.test(written)) return { snapshotId: undefined, watermark: undefined };
  return { snapshotId: toLong(BigInt(written)), watermark: properties };
}

/** The fallback if the tag and the properties are gone. `metadata` must have all snapshots. */
export function watermarkInHistory(metadata: TableMetadata, { prefix }: WatermarkPlace): Watermark | undefined {
  for (const { summary } of ancestorsOf(metadata, refIdOf(metadata, MAIN))) {
    const found = withPrefix(summary, prefix);
    if (found.size > 0) return found;
  }
  return undefined;
}

export function watermarkSummary(watermark: Watermark, { prefix }: WatermarkPlace): Record<string, string> {
  return Object.fromEntries([...watermark].map(([key, value]) => [prefix + key, value]));
}

/** Moves the tag, sets the watermark's properties, and removes obsolete ones. */
export function watermarkUpdates(
  metadata: TableMetadata,
  place: WatermarkPlace,
  { snapshotId, watermark }: { snapshotId: Long; watermark: Watermark },
): Update[] {
  const updates = { ...watermarkSummary(watermark, place), [place.prefix + SNAPSHOT]: String(snapshotId) };
  const removals = Object.keys(metadata.properties ?? {}).filter(
    (key) => key.startsWith(place.prefix) && !(key in updates),
  );
  return [
    { action: 'set-snapshot-ref', 'ref-name': place.tag, type: 'tag', 'snapshot-id': snapshotId },
    { action: 'set-properties', updates },
    ...(removals.length > 0 ? [{ action: 'remove-properties', removals } as const] : []),
  ];
}

function withPrefix(properties: Readonly<Record<string, string>>, prefix: string): Map<string, string> {
  const entries = Object.entries(properties).filter(([key]) => key.startsWith(prefix));
  return new Map(entries.map(([key, value]) => [key.slice(prefix.length), value]));
}
