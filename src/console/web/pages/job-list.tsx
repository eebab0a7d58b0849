/** One page of a group's jobs. */
import { useState } from 'preact/hooks';
import { type Place, placeName } from '../../../client/operations/jobs/job.ts';
import { hasFilter } from '../../../client/operations/jobs/job-filter.ts';
import { whole } from '../../format.ts';
import { link } from '../../links.ts';
import { parseTrail, trailText } from '../../page-trail.ts';
import type { JobRow } from '../../records/job-row.ts';
import { useAnswer } from '../api.ts';
import { IfFiltersApplied } from '../parts/applied-filters.tsx';
import { Refusal } from '../parts/form.tsx';
import { Empty } from '../parts/layout.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { useShell } from '../shell/use-frame.ts';
import { DeadJobButtons } from './dead-jobs-dialog.tsx';
import { jobColumns } from './job-columns.tsx';
import { JobFacts } from './job-facts.tsx';
import { filterIn, type ListProps } from './job-filters.tsx';

export function JobList(props: ListProps) {
  const { group, state, query } = props;
  const filter = filterIn(props);
  const trail = parseTrail(query.from ?? '');
  const [version, setVersion] = useState(0);
  const { answer: page, error } = useAnswer('jobs', { group, state, from: trail.at(-1), filter }, version);
  const [pickedName, pick] = useState<string>();
  const [ticked, setTicked] = useState<readonly string[]>([]);
  const { isReadOnly } = useShell();
  if (page === undefined && error === undefined)
    return (
      <p class="prog" role="status">
        Searching for the jobs…
      </p>
    );

  const reload = (): void => setVersion((last) => last + 1);
  const { jobs = [], next = null, problems = [] } = page ?? {};
  const picked = jobs.find((job) => nameOf(job) === pickedName);
  const chosen = jobs.filter((job) => ticked.includes(nameOf(job)));
  const canHandle = state === 'dead' && !isReadOnly && jobs.length > 0;
  const object = chosen.length > 0 ? `${whole(chosen.length)} selected` : hasFilter(filter) ? 'all that match' : 'all';
  const sought = `${trail.length > 0 ? 'further ' : ''}${hasFilter(filter) ? 'such ' : ''}${state} jobs`;
  const columns = jobColumns(state, jobs, picked !== undefined);
  const pageLink = (text: string, to: readonly Place[]) => (
    <a class="b" href={link('jobs', { ...query, from: trailText(to) })}>
      {text}
    </a>
  );
  return (
    <>
      <div class="prog pager">
        <button type="button" class="b" onClick={reload}>
          Refresh
        </button>
        {trail.length > 0 && pageLink('First page', [])}
        {trail.length > 0 && pageLink('Previous', trail.slice(0, -1))}
        {(trail.length > 0 || next) && <span class="nw">Page {whole(trail.length + 1)}</span>}
        {next && pageLink('Next page', [...trail, next])}
        {canHandle && (
          <span class="row last">
            <IfFiltersApplied>
              <DeadJobButtons
                group={group}
                selection={chosen.length > 0 ? { jobs: chosen } : filter}
                object={object}
                done={reload}
              />
            </IfFiltersApplied>
          </span>
        )}
      </div>
      <Refusal text={error} />
      {problems.map((problem) => (
        <p key={problem} class="partial">
          {problem}
        </p>
      ))}
      {page && jobs.length === 0 && (
        <Empty title={next || problems.length > 0 ? 'None was found so far' : `There are no ${sought}`}>
          {next && <p>The next page continues the search.</p>}
          {(filter.key ?? filter.id) && (
            <a href={link('find-jobs', { text: filter.key ?? filter.id })}>Search in all states and queues</a>
          )}
        </Empty>
      )}
      {jobs.length > 0 && (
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
  const { value } = facts.job;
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
        <dt>Value begins</dt>
        <dd class="mono">{value === null ? <i>none</i> : value}</dd>
      </dl>
    </aside>
  );
}
