import { duration } from '../../format.ts';
import { Head, Section } from '../parts/layout.tsx';
import { Time, Words } from '../parts/marks.tsx';
import { Table } from '../parts/table.tsx';
import { useShell } from '../shell/use-frame.ts';
import { moment } from '../time.ts';
import type { PageProps } from './page-props.ts';
import { needYou, ProblemList, worthWatching } from './problem-list.tsx';

const SECTIONS = { act: 'Needs you', watch: 'To watch', fine: 'Good to know' };

export function Problems({ data: { problems, solved, atMs, hasDoctor, isComplete } }: PageProps<'problems'>) {
  const of = (wanted: string) => problems.filter(({ level }) => level === wanted);
  const { isStale } = useShell();
  const urgent = of('act').length;
  const watched = of('watch').length;
  const checked = hasDoctor ? 'groups, and all that flotilla doctor checks' : 'brokers, leaders, replicas and groups';
  return (
    <>
      <Head
        isSentence
        title={
          <>
            {urgent > 0 || (isComplete && !isStale) ? needYou(urgent) : 'Not everything could be checked'}.
            {watched > 0 && <span class="calm"> {worthWatching(watched)}.</span>}
          </>
        }
        facts={[`Checked at ${moment(atMs, 'seconds')}: ${checked}`]}
      />
      {Object.entries(SECTIONS).map(
        ([level, title]) =>
          of(level).length > 0 && (
            <Section key={level} title={title}>
              <ProblemList problems={of(level)} isFull />
            </Section>
          ),
      )}
      {solved.length > 0 && (
        <Section title="Solved" aside="since the console connected">
          <Table
            rows={solved}
            keyOf={(_, index) => index}
            columns={[
              { title: 'When', width: 110, cell: (row) => <Time ms={row.atMs} /> },
              { title: 'Problem', cell: ({ title }) => <Words text={title} /> },
              { title: 'Seen for', class: 'r m', width: 100, cell: ({ seenMs }) => duration(seenMs) },
            ]}
          />
        </Section>
      )}
    </>
  );
}
