import { type Command, InvalidArgumentError, Option } from 'commander';
import { type Place, parsePlace, STATES_WITH_LISTS } from '../../../client/operations/jobs/job.ts';
import { hasFilter } from '../../../client/operations/jobs/job-filter.ts';
import { addConnectionOptions, withClient } from '../../connection-options.ts';
import { wholeNumber } from '../../option-values.ts';
import { addDueOptions, addFilterOptions, filterOf } from './filter-options.ts';
import type { HandleOptions } from './handle-jobs.ts';
import { addIdCommands } from './id-commands.ts';
import type { JobName } from './job-names.ts';
import type { ListOptions, ShowOptions } from './job-views.ts';

const PAGE = { usual: 50, max: 10_000 };
const JOB_HELP = 'TOPIC-PARTITION@OFFSET, or only the offset if the group reads one partition';

/** The actions are imported lazily, so that other commands do not load the codecs. */
export function addJobCommands(program: Command): void {
  const jobs = program
    .command('jobs')
    .description('see, cancel and move the single jobs of a work queue, and retry or discard dead ones');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(jobs.command(name).description(description)).argument('<GROUP>');

  const list = command('list', "list a share group's jobs in one state")
    .addOption(new Option('--state <STATE>', 'the jobs to list').choices(STATES_WITH_LISTS).makeOptionMandatory())
    .option('--limit <COUNT>', 'the size of a page', wholeNumber(1, PAGE.max), PAGE.usual)
    .option('--from <CURSOR>', 'continue where the page before has ended', cursor);
  addDueOptions(addFilterOptions(list))
    .option('--json', 'print JSON', false)
    .action((group: string, options: ListOptions) =>
      withClient(options, async (client) => (await import('./job-views.ts')).showJobs(client, group, options)),
    );
  command('show', "show a job's state, attempts, reason, next time, priority and record")
    .argument('<JOB>', JOB_HELP, jobName)
    .option('--json', 'print JSON', false)
    .action((group: string, name: JobName, options: ShowOptions) =>
      withClient(options, async (client) => (await import('./job-views.ts')).showJob(client, group, name, options)),
    );
  for (const [verb, description] of [
    ['retry', 'run dead jobs again, in this group only'],
    ['discard', 'give dead jobs up, so that no retry or resend takes them'],
  ] as const) {
    const handling = addFilterOptions(command(verb, `${description}; a dry run without --execute`));
    if (verb === 'retry') handling.option('--force', 'also the jobs that could undo later ones of their keys');
    handling
      .argument('[JOB...]', JOB_HELP, (text: string, before: JobName[] = []) => [...before, jobName(text)])
      .addOption(new Option('--all', 'all dead jobs of the group').conflicts(['key', 'id', 'reason', 'reasonLike']))
      .addOption(new Option('--dry-run', 'only show the jobs (the default)').conflicts('execute'))
      .option('--execute', `${verb} them`)
      .option('--json', 'print JSON', false)
      .action(async (group: string, names: JobName[], options: HandleOptions) => {
        const isChosen = names.length > 0 || hasFilter(filterOf('dead', options));
        if (isChosen === (options.all === true))
          throw new Error(
            'Choose the jobs either with their offsets and filters such as --key, --id and --reason, or with --all',
          );
        const { handleJobs } = await import('./handle-jobs.ts');
        await withClient(options, (client) => handleJobs(client, { verb, group, names }, options));
      });
  }
  addIdCommands(jobs);
}

function jobName(text: string): JobName {
  const name = /^\d{1,15}$/.test(text) ? Number(text) : parsePlace(text);
  if (name !== undefined) return name;
  throw new InvalidArgumentError('Expected a job such as emails-0@17, or an offset.');
}

function cursor(text: string): Place {
  const place = parsePlace(text);
  if (place !== undefined) return place;
  throw new InvalidArgumentError('Expected the cursor that the page before has printed, such as emails-0@17.');
}
