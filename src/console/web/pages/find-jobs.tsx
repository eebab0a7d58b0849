/** Finds a job whose queue and state are unknown. */
import { useEffect, useState } from 'preact/hooks';
import { parsePlace, placeName } from '../../../client/operations/jobs/job.ts';
import { JOB_HEADER } from '../../../kafka-protocol/job-headers.ts';
import { counted } from '../../format.ts';
import { jobsLink, link } from '../../links.ts';
import type { QueueFinds } from '../../records/find-jobs.ts';
import { sum } from '../../sum.ts';
import { stream } from '../api.ts';
import { Field, Refusal } from '../parts/form.tsx';
import { Empty, Head, Section } from '../parts/layout.tsx';
import { Name } from '../parts/marks.tsx';
import { Table } from '../parts/table.tsx';
import { navigate } from '../shell/navigation.ts';
import { JobFacts } from './job-facts.tsx';
import type { PageProps } from './page-props.ts';

export function FindJobs({ data: { queues }, query: { text = '', key = '' } }: PageProps<'find-jobs'>) {
  const [run, setRun] = useState(0);
  const asked = link('find-jobs', { text, key });
  const [draft, setDraft] = useState({ of: asked, text, key });
  const typed = draft.of === asked ? draft : { of: asked, text, key };
  const topics = [...new Set(queues.flatMap((queue) => queue.topics))].sort();
  function submit(event: Event): void {
    event.preventDefault();
    const href = link('find-jobs', { text: typed.text, key: typed.key });
    if (href === asked) setRun(run + 1);
    else navigate(href);
  }
  if (queues.length === 0) {
    return (
      <>
        <Head title="Find a job" />
        <Empty title="There is no queue to search">
          <p>
            A queue is listed once a worker has started, and if you have Describe on its group.{' '}
            <code>flotilla jobs get</code> needs neither.
          </p>
        </Empty>
      </>
    );
  }
  return (
    <>
      <Head above={<a href="/groups">Groups</a>} title="Find a job" facts={[counted(queues.length, 'queue')]} />
      <form class="ask" onSubmit={submit}>
        <div class="filters">
          <Field
            label="Exact key, job id or name"
            placeholder="emails-0@17"
            value={typed.text}
            set={(value) => setDraft({ ...typed, text: value })}
          />
          <Field
            label="Key, to find a waiting job by its id"
            placeholder="none"
            value={typed.key}
            set={(value) => setDraft({ ...typed, key: value })}
          />
          <button type="submit" class="b">
            Find
          </button>
        </div>
      </form>
      {text !== '' && (
        <Finds key={`${run} ${asked}`} text={text} jobKey={key || undefined} changed={() => setRun(run + 1)} />
      )}
      {text !== '' && !topics.some((topic) => topic === parsePlace(text)?.topic) && (
        <RecordSearches text={text} topics={topics} />
      )}
    </>
  );
}

function Finds({ text, jobKey, changed }: { text: string; jobKey: string | undefined; changed(): void }) {
  const [finds, setFinds] = useState<readonly QueueFinds[]>([]);
  const [end, setEnd] = useState<{ error?: string }>();
  useEffect(() => {
    const abort = new AbortController();
    async function run(): Promise<void> {
      for await (const found of stream('findJobs', { text, key: jobKey }, abort.signal))
        setFinds((last) => [...last, found]);
      setEnd({});
    }
    run().catch(({ message }: Error) => abort.signal.aborted || setEnd({ error: message }));
    return () => abort.abort();
  }, []);
  const count = sum(finds, ({ jobs }) => jobs.length);
  return (
    <>
      <p class="prog" role="status">
        {end ? 'Searched' : 'Searching. So far'} {counted(finds.length, 'queue')} <b>{counted(count, 'job')} found</b>
        {(end?.error !== undefined || finds.some(({ problems }) => problems.length > 0)) && 'There may be more'}
      </p>
      <Refusal text={end?.error} />
      <div class="finds">
        {finds.map((each) => (
          <QueueResults key={each.group} {...each} text={text} changed={changed} />
        ))}
      </div>
    </>
  );
}

function QueueResults({
  group,
  jobs,
  unfinished,
  problems,
  text,
  changed,
}: QueueFinds & { text: string; changed(): void }) {
  return (
    <>
      {problems.map((problem) => (
        <p key={problem} class="partial">
          <code>{group}</code>: {problem}
        </p>
      ))}
      {jobs.map((job) => (
        <div key={placeName(job)} class="one">
          <JobFacts group={group} job={job} changed={changed} />
        </div>
      ))}
      {unfinished.map(({ state, by }) => (
        <p key={state + by} class="partial">
          <code>{group}</code> may have more {state} jobs with this {by}.{' '}
          <a class="b" href={jobsLink(group, state, { [by]: text })}>
            List them
          </a>
        </p>
      ))}
    </>
  );
}

/** The panel of a record tells the state of its job. */
function RecordSearches({ text, topics }: { text: string; topics: readonly string[] }) {
  const search = (title: string, filter: { key: string } | { text: string }) => ({
    title,
    width: 88,
    cell: (topic: string) => (
      <a href={link('messages', { topic, ...filter })} aria-label={`Search ${topic} ${title.toLowerCase()}`}>
        Search
      </a>
    ),
  });
  return (
    <Section title="Waiting and finished jobs" aside="have no list, so search their records">
      <Table
        rows={topics}
        keyOf={(topic) => topic}
        columns={[
          { title: 'Topic', cell: (topic) => <Name text={topic} /> },
          search('By key', { key: text }),
          search('By id', { text: `${JOB_HEADER.id}: ${text}` }),
        ]}
      />
    </Section>
  );
}
