import { counted, whole } from '../../format.ts';
import type { MirrorGap } from '../../watch/poll-mirror.ts';
import { Command } from '../parts/command.tsx';
import { Filtered } from '../parts/filtered.tsx';
import { Empty, Head, Section } from '../parts/layout.tsx';
import { Table } from '../parts/table.tsx';
import { CONDITIONS, GROUPS, TOPICS } from './mirror-columns.tsx';
import type { PageProps } from './page-props.ts';
import { ProblemList } from './problem-list.tsx';

/** Topics tend to fail together, for the same reason. */
const PROBLEMS_SHOWN = 5;
const GAPS: Readonly<Record<MirrorGap, string>> = {
  unsupported: "A mirror needs Flotilla's brokers, at feature level 18 or higher",
  forbidden: 'Shown only to users who may see the cluster',
  'no-controller': 'The state of the mirror is unknown, because no controller responds',
};

export function Mirror({ data: { gap, topics, groups, problems } }: PageProps<'mirror'>) {
  const facts = Object.entries(CONDITIONS).map(([condition, [text, level]]) => {
    const count = topics.filter((each) => each.condition === condition).length;
    return (
      count > 0 && (
        <span key={condition} class={`${level}-t`}>
          {text}: {counted(count, 'topic')}
        </span>
      )
    );
  });
  return (
    <>
      <Head title="Mirror" facts={facts} />
      {gap !== undefined && <Empty title={GAPS[gap]} />}
      {gap === undefined && topics.length + groups.length === 0 && (
        <Empty title="Nothing is mirrored into this cluster">
          <p>A mirror copies topics and groups from Kafka or another Flotilla, with their offsets.</p>
          <Command words={['mirror', 'run', '--from', 'HOST:PORT', '--topics', 'PATTERN']} />
        </Empty>
      )}
      {problems.length > 0 && (
        <Section title="Problems">
          <ProblemList problems={problems.slice(0, PROBLEMS_SHOWN)} isFull />
          {problems.length > PROBLEMS_SHOWN && (
            <p class="note below">
              <code>flotilla mirror status</code> lists these and {whole(problems.length - PROBLEMS_SHOWN)} more.
            </p>
          )}
        </Section>
      )}
      {topics.length > 0 && (
        <Section title="Topics">
          <Filtered rows={topics} noun="topic">
            {(rows) => <Table columns={TOPICS} rows={rows} keyOf={({ name }) => name} />}
          </Filtered>
        </Section>
      )}
      {groups.length > 0 && (
        <Section title="Groups">
          <Table columns={GROUPS} rows={groups} keyOf={({ group }) => group} />
        </Section>
      )}
    </>
  );
}
