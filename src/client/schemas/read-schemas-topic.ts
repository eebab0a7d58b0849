/** Replays the topic in which Confluent's registry, Karapace and Redpanda keep their state. */

import type { SettingsJson, SourceContent, VersionJson } from '../../admin-api/registry-client.ts';
import { unsupportedSettings } from '../../admin-api/unsupported-settings.ts';
import type { LogRecord } from '../../kafka-protocol/records.ts';
import { messageOf } from '../../std/message-of.ts';
import { bufferOf } from '../bytes-as-text.ts';
import { contextsRefused } from './read-registry.ts';

interface Key {
  readonly keytype?: string;
  readonly subject?: string | null;
  readonly version?: number;
}

type Value = VersionJson & {
  readonly compatibilityLevel?: string;
  readonly normalize?: boolean;
  readonly mode?: string;
};

export async function readSchemasTopic(
  records: AsyncIterable<LogRecord> | Iterable<LogRecord>,
): Promise<SourceContent> {
  const subjects = new Map<string, Map<number, VersionJson>>();
  const settings = new Map<string, SettingsJson>();
  const unsupported = new Map<string, string[]>();
  let nextId = 1;
  for await (const record of records) {
    const key = jsonOf<Key>(record, 'key');
    if (key?.keytype === undefined)
      throw new Error(
        `The record at offset ${record.offset} has no "keytype" in its key, so this is no topic of a schema registry`,
      );
    const value = jsonOf<Value>(record, 'value');
    const subject = key.subject ?? '';
    const versions = subjects.get(subject) ?? new Map<number, VersionJson>();
    subjects.set(subject, versions);
    const set = (changes: Omit<SettingsJson, 'subject'>): unknown =>
      settings.set(subject, { ...settings.get(subject), ...changes, subject });
    switch (key.keytype) {
      case 'SCHEMA':
        if (value === undefined) versions.delete(key.version!);
        else versions.set(key.version!, value);
        nextId = Math.max(nextId, (value?.id ?? 0) + 1);
        break;
      case 'CONFIG':
        unsupported.set(subject, unsupportedSettings(value));
        set({ compatibility: value?.compatibilityLevel ?? undefined, normalize: value?.normalize ?? undefined });
        break;
      case 'MODE':
        set({ mode: value?.mode ?? undefined });
        break;
      case 'DELETE_SUBJECT':
        for (const [version, each] of versions)
          if (version <= (value?.version ?? 0)) versions.set(version, { ...each, deleted: true });
        break;
      case 'CLEAR_SUBJECT':
        for (const cleared of value === undefined ? [] : subject === '' ? subjects.values() : [versions]) {
          for (const [version, { deleted }] of cleared) if (deleted === true) cleared.delete(version);
        }
    }
  }
  const versions = [...subjects.values()].flatMap((each) => [...each.values()]);
  const kept = [...settings.values()].filter(
    (each) => (each.compatibility ?? each.normalize ?? each.mode) !== undefined,
  );
  const contexts = new Set([...versions, ...kept].flatMap(({ subject }) => /^:(\.[^:]+):/.exec(subject)?.[1] ?? []));
  if (contexts.size > 0) throw contextsRefused([...contexts]);
  return { versions, settings: kept, nextId, unsupported };
}

function jsonOf<Json>(record: LogRecord, part: 'key' | 'value'): Json | undefined {
  const bytes = record[part];
  try {
    return bytes === null || bytes.length === 0
      ? undefined
      : ((JSON.parse(bufferOf(bytes).toString()) as Json) ?? undefined);
  } catch (error) {
    throw new Error(`The ${part} at offset ${record.offset} is not JSON: ${messageOf(error)}`);
  }
}
