import { STATES_WITH_LISTS } from '../../../client/operations/jobs/job.ts';
import { counted, short } from '../../format.ts';
import { LIST_TITLES } from '../../job-texts.ts';
import { groupLink, jobsLink, link } from '../../links.ts';
import { ChangeButton } from '../parts/dialog.tsx';
import { Empty, Head } from '../parts/layout.tsx';
import { navigate } from '../shell/navigation.ts';
import { PauseDialog } from './group-limits.tsx';
import { JobFilters } from './job-filters.tsx';
import { JobList } from './job-list.tsx';
import type { PageProps } from './page-props.ts';

export function Jobs({ data, query }: PageProps<'jobs'>) {
  const { name, waiting, running, inBackoff, scheduled, dead } = data;
  const state = STATES_WITH_LISTS.find((each) => each === query.state) ?? 'dead';
  return (
    <>
      <Head
        above={<a href={groupLink(name)}>Group {name}</a>}
        title={
          <>
            {LIST_TITLES[state]} jobs of <code>{name}</code>
          </>
        }
        facts={[
          `${short(waiting)} waiting`,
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
              onClick={() => navigate(jobsLink(name, each, { key: query.key, id: query.id }))}
            >
              {LIST_TITLES[each]}
            </button>
          ))}
        </fieldset>
      </Head>
      {data.isPaused && (
        <p class="partial row">
          The group is paused, so no job starts. {counted(waiting, 'job is', 'jobs are')} waiting.
          <ChangeButton class="b" opens={<PauseDialog group={name} isPaused />}>
            Resume…
          </ChangeButton>
        </p>
      )}
      {state === 'dead' && data.lacksDeadLetterTopic ? (
        <Empty title="This group keeps no dead jobs">
          <p>
            It has no dead-letter topic. <a href={groupLink(name)}>Its page</a> shows the latest failures.
          </p>
        </Empty>
      ) : (
        <JobFilters key={link('jobs', query)} group={name} state={state} query={query}>
          <JobList group={name} state={state} query={query} />
        </JobFilters>
      )}
    </>
  );
}
