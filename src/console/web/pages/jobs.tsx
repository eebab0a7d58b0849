import { useState } from 'preact/hooks';
import { parsePlace, placeName, STATES_WITH_LISTS, type StateWithList } from '../../../client/operations/jobs/job.ts';
import { inWrittenOrder } from '../../../std/printable.ts';
import { short, whole } from '../../format.ts';
import { groupLink, link, type Query } from '../../links.ts';
import type { JobRow } from '../../records/job-row.ts';
import { useAnswer } from '../api.ts';
import { HasTypedFilters, IfFiltersApplied } from '../parts/applied-filters.tsx';
import { Field, Refusal } from '../parts/form.tsx';
import { Empty, Head } from '../parts/layout.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { navigate } from '../shell/navigation.ts';
import { useShell } from '../shell/use-frame.ts';
import { DeadJobButtons } from './dead-jobs-dialog.tsx';
import { jobColumns } from './job-columns.tsx';
import { JobFacts } from './job-facts.tsx';
import type { PageProps } from './page-props.ts';

interface ListProps {
  group: string;
  state: StateWithList;
  query: Query;
}

const TITLES = { running: 'Running', retrying: 'Retrying', scheduled: 'Scheduled', dead: 'Dead' };

export function Jobs({ data: { name, running, inBackoff, scheduled, dead }, query }: PageProps<'jobs'>) {
  const state = STATES_WITH_LISTS.find((each) => each === query.state) ?? 'dead';
  return (
    <>
      <Head
        above={<a href={groupLink(name)}>Group {name}</a>}
        title={
          <>
            {TITLES[state]} jobs of <code>{name}</code>
          </>
        }
        facts={[
          `${short(running)} running`,
          `${short(inBackoff)} in backoff`,
          `${short(scheduled)} scheduled`,
          `${short(dead)} dead`,
        ]}
      >
        <fieldset class="seg" aria-label="State">
          {STATES_WITH_LISTS.map((each) => (
            <button
              key={each}
              type="button"
              aria-pressed={each === state}
              onClick={() => navigate(link('jobs', { name, state: each }))}
            >
              {TITLES[each]}
            </button>
          ))}
        </fieldset>
      </Head>
      <FilteredJobs key={link('jobs', query)} group={name} state={state} query={query} />
    </>
  );
}

function FilteredJobs(props: ListProps) {
  const { state, query } = props;
  const [key, setKey] = useState(query.key ?? '');
  const [reason, setReason] = useState(query.reason ?? '');
  function submit(event: Event): void {
    event.preventDefault();
    navigate(link('jobs', { name: query.name, state: 'dead', key, reason }));
  }
  return (
    <HasTypedFilters.Provider value={key !== (query.key ?? '') || reason !== (query.reason ?? '')}>
      {state === 'dead' && (
        <form class="ask" onSubmit={submit}>
          <div class="filters">
            <Field label="Text in the reason" value={reason} set={setReason} />
            <Field label="Exact key" value={key} set={setKey} />
            <button type="submit" class="b">
              Find
            </button>
          </div>
        </form>
      )}
      <JobList {...props} />
    </HasTypedFilters.Provider>
  );
}

function JobList({ group, state, query }: ListProps) {
  const selection = state === 'dead' ? { key: query.key, reason: query.reason } : {};
  const from = parsePlace(query.from ?? '');
  const [version, setVersion] = useState(0);
  const { answer: page, error } = useAnswer('jobs', { group, state, from, selection }, version);
  const [pickedName, pick] = useState<string>();
  const [ticked, setTicked] = useState<readonly string[]>([]);
  const { isReadOnly } = useShell();
  const reload = (): void => setVersion((last) => last + 1);
  const refresh = (
    <button type="button" class="b" onClick={reload}>
      Refresh
    </button>
  );
  if (error !== undefined)
    return (
      <>
        <div class="prog pager">{refresh}</div>
        <Refusal text={error} />
      </>
    );
  if (page === undefined) return <p role="status">Searching for the jobs…</p>;

  const { jobs, next, problems } = page;
  const picked = jobs.find((job) => nameOf(job) === pickedName);
  const chosen = jobs.filter((job) => ticked.includes(nameOf(job)));
  const canHandle = state === 'dead' && !isReadOnly && jobs.length > 0;
  const isFiltered = Object.values(selection).some(Boolean);
  const object = chosen.length > 0 ? `${whole(chosen.length)} selected` : isFiltered ? 'all that match' : 'all';
  const columns = jobColumns(state, jobs, picked !== undefined);
  return (
    <>
      <div class="prog pager">
        {refresh}
        {from && (
          <a class="b" href={link('jobs', { ...query, from: undefined })}>
            First page
          </a>
        )}
        {next && (
          <a class="b" href={link('jobs', { ...query, from: placeName(next) })}>
            Next page
          </a>
        )}
        {canHandle && (
          <span class="row last">
            <IfFiltersApplied>
              <DeadJobButtons
                group={group}
                selection={chosen.length > 0 ? { jobs: chosen } : selection}
                object={object}
                done={reload}
              />
            </IfFiltersApplied>
          </span>
        )}
      </div>
      {problems.map((problem) => (
        <p key={problem} class="partial">
          {problem}
        </p>
      ))}
      {jobs.length === 0 ? (
        <Empty title={next ? 'None was found so far' : `There are no ${isFiltered ? 'such ' : ''}${state} jobs`}>
          {next && <p>The next page continues the search.</p>}
        </Empty>
      ) : (
        <div class={picked && 'split'}>
          <Table
            class="msgs"
            columns={canHandle ? [tickColumn(ticked, setTicked), ...columns] : columns}
            rows={jobs}
            keyOf={nameOf}
            pick={(job) => pick(nameOf(job))}
            isPicked={(job) => job === picked}
          />
          {picked && <JobPanel key={pickedName} group={group} job={picked} changed={reload} close={() => pick('')} />}
        </div>
      )}
    </>
  );
}

/** Two dead letters can name the same job. */
const nameOf = (job: JobRow): string => placeName(job.letter ?? job);

function tickColumn(ticked: readonly string[], set: (names: readonly string[]) => void): Column<JobRow> {
  return {
    title: '',
    width: 36,
    cell(job) {
      const name = nameOf(job);
      return (
        <input
          type="checkbox"
          aria-label={`Select ${placeName(job)}`}
          checked={ticked.includes(name)}
          onClick={(event) => event.stopPropagation()}
          onChange={() => set(ticked.includes(name) ? ticked.filter((each) => each !== name) : [...ticked, name])}
        />
      );
    },
  };
}

function JobPanel({ close, ...facts }: Parameters<typeof JobFacts>[0] & { close(): void }) {
  const { key, value } = facts.job;
  return (
    <aside class="one" aria-label="The job">
      <header>
        <strong>{placeName(facts.job)}</strong>
        <button type="button" class="l" aria-keyshortcuts="Escape" onClick={close}>
          Close
        </button>
      </header>
      <JobFacts {...facts} />
      <dl>
        <dt>Key</dt>
        <dd class="mono">{key === null ? <i>none</i> : inWrittenOrder(key)}</dd>
        <dt>Value begins</dt>
        <dd class="mono">{value === null ? <i>none</i> : inWrittenOrder(value)}</dd>
      </dl>
    </aside>
  );
}
