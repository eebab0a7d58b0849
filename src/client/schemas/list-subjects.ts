import type { RegistryClient, VersionJson } from '../../admin-api/registry-client.ts';
import type { SchemaType } from '../../std/schema-source.ts';

export interface SubjectSummary {
  readonly subject: string;
  readonly type: SchemaType;
  /** The latest. */
  readonly version: number;
  readonly id: number;
  readonly isDeleted: boolean;
}

const PAGE = 500;

export async function listSubjects(registry: RegistryClient, includesDeleted = false): Promise<SubjectSummary[]> {
  const summaries = new Map<string, SubjectSummary>();
  // Live versions come second, so a subject counts as deleted only if it has none.
  for (const deleted of includesDeleted ? [true, false] : [false]) {
    const seen = new Set<string>();
    for (let offset = 0, before = -1; seen.size > before; offset += PAGE) {
      before = seen.size;
      const path = `/schemas?latestOnly=true&deleted=${deleted}&offset=${offset}&limit=${PAGE}`;
      for (const { subject, schemaType: type = 'AVRO', version, id } of await registry.call<VersionJson[]>(
        'GET',
        path,
      )) {
        seen.add(subject);
        summaries.set(subject, { subject, type, version, id, isDeleted: deleted });
      }
    }
  }
  return [...summaries.values()].sort((one, other) => (one.subject < other.subject ? -1 : 1));
}
