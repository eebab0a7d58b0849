import type { SchemaNote } from '../../../client/schemas/record-decoder.ts';
import { link } from '../../links.ts';

export const TYPE_NAMES = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' } as const;

/** The schema that a key or value names, or why it is not decoded. */
export function SchemaOfRecord({ note: { id, type, subject, version, problem } }: { note: SchemaNote }) {
  return (
    <div>
      {subject !== undefined && (
        <>
          <a href={link('subject', { name: subject, version })}>
            {subject}, version {version}
          </a>
          {', '}
        </>
      )}
      {type && `${TYPE_NAMES[type]}${id === undefined ? '' : `, id ${id}`}`}
      {problem && <div class="act-t">Not decoded. {problem}</div>}
    </div>
  );
}
