import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../format.ts';
import { link, topicLink } from '../../links.ts';
import type { DataOf } from '../../views/views.ts';
import { Code } from '../parts/command.tsx';
import { Filtered } from '../parts/filtered.tsx';
import { Empty, Head } from '../parts/layout.tsx';
import { Name } from '../parts/marks.tsx';
import { type Column, Table } from '../parts/table.tsx';
import type { PageProps } from './page-props.ts';
import { TYPE_NAMES } from './schema-note.tsx';

type Subject = DataOf<'schemas'>['subjects'][number];

const subjectLink = ({ name }: Subject): string => link('subject', { name });

const COLUMNS: readonly Column<Subject>[] = [
  { title: 'Subject', cell: (row) => <Name text={row.name} href={subjectLink(row)} />, sortBy: ({ name }) => name },
  { title: 'Topic', class: 'm', cell: ({ topic }) => topic && <Name text={topic} href={topicLink(topic)} /> },
  { title: 'Format', width: 130, cell: ({ type }) => TYPE_NAMES[type], sortBy: ({ type }) => type },
  { title: 'Latest version', class: 'r', width: 120, cell: ({ version }) => version, sortBy: ({ version }) => version },
  { title: 'Id', class: 'r m', width: 100, cell: ({ id }) => id, sortBy: ({ id }) => id },
];

export function Schemas({ data: { subjects, isOff, someTopic } }: PageProps<'schemas'>) {
  const fact = isOff ? 'This cluster has no schema registry' : `${counted(subjects.length, 'subject')} in the registry`;
  return (
    <>
      <Head title="Schemas" facts={[fact]} />
      {isOff ? (
        <Empty title="With a registry, Avro and Protobuf records are shown as JSON">
          <p>Add this to the properties of Flotilla's brokers, or set schema.registry.url to use your own registry.</p>
          <Code text="schema.registry.listener=127.0.0.1:8081" />
        </Empty>
      ) : subjects.length === 0 ? (
        <Empty title="Subjects appear here when a producer registers its schema">
          <Code text={flotillaCommand('schemas', 'register', 'schema.avsc', '--topic', someTopic)} />
        </Empty>
      ) : (
        <Filtered rows={subjects} noun="subject">
          {(shown) => <Table columns={COLUMNS} rows={shown} keyOf={({ name }) => name} href={subjectLink} />}
        </Filtered>
      )}
    </>
  );
}
