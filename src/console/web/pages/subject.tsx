import { counted } from '../../format.ts';
import { link } from '../../links.ts';
import { Copy } from '../parts/command.tsx';
import { Choice } from '../parts/form.tsx';
import { Head, Section } from '../parts/layout.tsx';
import { navigate } from '../shell/navigation.ts';
import type { PageProps } from './page-props.ts';
import { TYPE_NAMES } from './schema-note.tsx';

const LINES_MAX = 5000;

export function Subject({ data }: PageProps<'subject'>) {
  const { name, topic, compatibility, versions, version, base, id, type, references, text, lines } = data;
  const choices = versions.map(
    (each) => [`${each.version}`, `${each.version}${each.isDeleted ? ' (deleted)' : ''}`] as const,
  );
  const count = (wanted: string): number => lines.filter(({ mark }) => mark === wanted).length;
  const changes = `${counted(count('+'), 'line')} added and ${count('-')} removed since version ${base}`;
  return (
    <>
      <Head
        above={<a href={link('schemas')}>Schemas</a>}
        title={name}
        facts={[TYPE_NAMES[type], counted(versions.length, 'version'), `${compatibility} compatibility`]}
      >
        {topic !== undefined && (
          <a class="b" href={link('messages', { topic })}>
            Messages
          </a>
        )}
        <Copy class="b" text={() => text} />
      </Head>
      {versions.length > 1 && (
        <div class="row versions">
          <Choice
            label="Version"
            of={choices}
            value={`${version}`}
            set={(next) => navigate(link('subject', { name, version: next }))}
          />
          <Choice
            label="Compared with"
            of={choices.map(([key, label]) => [key, key === `${version}` ? 'none' : label])}
            value={`${base ?? version}`}
            set={(next) => navigate(link('subject', { name, version, base: next }))}
          />
        </div>
      )}
      <Section title={`Version ${version}, id ${id}`} aside={(base ?? version) === version ? undefined : changes}>
        <pre class="diff">
          {lines.slice(0, LINES_MAX).map(({ mark, text: line }, at) => {
            const Line = mark === '+' ? 'ins' : mark === '-' ? 'del' : 'span';
            return <Line key={at}>{`${mark} ${line}`}</Line>;
          })}
          {lines.length > LINES_MAX && <span>… and {counted(lines.length - LINES_MAX, 'more line')}</span>}
        </pre>
      </Section>
      {references.length > 0 && (
        <Section title="References">
          {references.map((each) => (
            <p key={each.name}>
              <code>{each.name}</code> is{' '}
              <a href={link('subject', { name: each.subject, version: each.version })}>
                {each.subject}, version {each.version}
              </a>
            </p>
          ))}
        </Section>
      )}
    </>
  );
}
