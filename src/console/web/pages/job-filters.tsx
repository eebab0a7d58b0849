/** The form that filters a list of jobs. The URL holds the filters under the names of `JobFilter`. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { StateWithList } from '../../../client/operations/jobs/job.ts';
import { FILTERS_OF_STATE, type JobFilter } from '../../../client/operations/jobs/job-filter.ts';
import { printable } from '../../../std/printable.ts';
import { jobsLink, type Query } from '../../links.ts';
import { HasTypedFilters } from '../parts/applied-filters.tsx';
import { Field, TimeField } from '../parts/form.tsx';
import { navigate } from '../shell/navigation.ts';

export interface ListProps {
  group: string;
  state: StateWithList;
  query: Query;
}

export function filterIn({ state, query }: ListProps): JobFilter {
  const names = FILTERS_OF_STATE[state].filter((name) => query[name]);
  return Object.fromEntries(names.map((name) => [name, name.endsWith('Ms') ? Number(query[name]) : query[name]]));
}

export function JobFilters({ group, state, query, children }: ListProps & { children: ComponentChildren }) {
  const names = FILTERS_OF_STATE[state];
  const applied: Query = Object.fromEntries(names.map((name) => [name, query[name] ?? '']));
  const [typed, setTyped] = useState(applied);
  const bind = (name: keyof JobFilter) => ({
    value: typed[name]!,
    set: (value: string) => setTyped({ ...typed, [name]: value }),
  });
  function submit(event: Event): void {
    event.preventDefault();
    navigate(jobsLink(group, state, typed));
  }
  return (
    <HasTypedFilters.Provider value={names.some((name) => typed[name] !== applied[name])}>
      <form class="ask" onSubmit={submit}>
        <div class="filters">
          <Field label="Exact key" {...bind('key')} />
          <Field label="Job id" {...bind('id')} />
          {names.includes('reason') && <Field label="Text in the reason" {...bind('reason')} />}
          {names.includes('dueFromMs') && <TimeField label="Due from" {...bind('dueFromMs')} />}
          {names.includes('dueUntilMs') && <TimeField label="Due before" {...bind('dueUntilMs')} />}
          <button type="submit" class="b">
            Find
          </button>
        </div>
      </form>
      {applied.reasonLike && (
        <p class="note below like">
          Only reasons like <span class="mono">{printable(applied.reasonLike)}</span>{' '}
          <a href={jobsLink(group, state, { ...applied, reasonLike: undefined })}>Show all reasons</a>
        </p>
      )}
      {children}
    </HasTypedFilters.Provider>
  );
}
