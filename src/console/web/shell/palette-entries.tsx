/** What the palette offers for a text. */
import { parsePlace, STATES_WITH_LISTS, type StateWithList } from '../../../client/operations/jobs/job.ts';
import { LIST_TITLES } from '../../job-texts.ts';
import { groupLink, jobsLink, link, recordLink, topicLink } from '../../links.ts';
import type { Shell } from '../../views/frame.ts';
import type { Queue } from '../../views/queues.ts';
import type { AnswerOf } from '../api.ts';
import { CreateTopic } from '../pages/create-topic.tsx';
import { PauseDialog } from '../pages/group-limits.tsx';
import { RAIL } from '../pages/pages.ts';
import { dialog } from '../parts/dialog.tsx';
import { logOut } from './login.tsx';
import { navigate } from './navigation.ts';
import { nextTheme } from './theme.ts';

type Names = AnswerOf<'names'>;

export interface Entry {
  readonly text: string;
  readonly kind: string;
  /** Further words that find it, such as the actions of its page. */
  readonly also?: readonly string[];
  run(): void;
}

const MATCHES_MAX = 10;
const PAGE_WORDS: Readonly<Record<string, readonly string[]>> = {
  schedules: ['cron', 'repeating', 'ticks'],
  mirror: ['migration', 'promote', 'standby'],
};
const LIST_WORDS: Readonly<Record<StateWithList, readonly string[]>> = {
  running: ['active'],
  retrying: ['backoff', 'failing', 'failed'],
  scheduled: ['delayed', 'due', 'cancel', 'move'],
  dead: ['failed', 'retry', 'discard', 'resend', 'letters', 'dlq'],
};

function to(text: string, kind: string, href: string, also: readonly string[] = []): Entry {
  return { text, kind, also, run: () => navigate(href) };
}

export function entriesFor(typed: string, names: Names, shell: Shell): Entry[] {
  const words = typed.toLowerCase().split(/\s+/);
  const inText = ({ text }: Entry, word: string): boolean => text.toLowerCase().includes(word);
  const rank = (entry: Entry): number =>
    Number(entry.text.toLowerCase().startsWith(words[0]!)) + Number(words.every((word) => inText(entry, word)));
  const matches = fixedEntries(names, shell)
    .filter((entry) => words.every((word) => inText(entry, word) || entry.also?.some((each) => each.startsWith(word))))
    .sort((some, other) => rank(other) - rank(some))
    .slice(0, MATCHES_MAX);
  return [...namedEntries(typed, names), ...matches, ...(typed === '' ? [] : searches(typed, names))];
}

function fixedEntries({ topics, groups, queues, brokers }: Names, { isReadOnly, user }: Shell): Entry[] {
  const isQueue = new Set(queues.map(({ group }) => group));
  const changes = [
    { text: 'Create a topic', kind: 'Action', run: () => dialog.set(<CreateTopic />) },
    ...queues.map(pauseEntry),
    ...groups.map((name) =>
      to(`Reset offsets of ${name}`, 'Action, with a dry run', `${groupLink(name)}#reset`, ['skip']),
    ),
  ];
  return [
    ...RAIL.map(({ page, title, letter }) => to(title, `Page, g ${letter}`, link(page), PAGE_WORDS[page])),
    ...(queues.length > 0 ? [to('Find a job', 'Page', link('find-jobs'), ['jobs', 'search', 'queues'])] : []),
    ...topics.map((name) => to(name, 'Topic', topicLink(name), ['configs', 'retention', 'write', 'empty', 'delete'])),
    ...groups.map((name) =>
      to(name, 'Group', groupLink(name), isQueue.has(name) ? ['lag', 'queues', 'limits', 'waiting'] : ['lag']),
    ),
    ...brokers.map((id) => to(`Broker ${id}`, 'Broker', link('brokers', { id }), ['drain', 'disk'])),
    ...topics.map((topic) =>
      to(`Messages in ${topic}`, 'Search or live', link('messages', { topic }), ['records', 'search', 'export']),
    ),
    ...queues.flatMap(listEntries),
    ...(isReadOnly ? [] : changes),
    { text: 'Change the theme', kind: 'Action', run: nextTheme },
    ...(user === undefined ? [] : [{ text: `Log out ${user}`, kind: 'Action', run: logOut }]),
  ];
}

function listEntries({ group, topics }: Queue): Entry[] {
  return STATES_WITH_LISTS.map((state) =>
    to(`${LIST_TITLES[state]} jobs of ${group}`, 'Jobs', jobsLink(group, state), [
      ...LIST_WORDS[state],
      ...topics.map((topic) => topic.toLowerCase()),
    ]),
  );
}

function pauseEntry({ group, isPaused }: Queue): Entry {
  return {
    text: `${isPaused ? 'Resume' : 'Pause'} ${group}`,
    kind: 'Action',
    also: isPaused ? ['paused', 'unpause'] : [],
    run: () => dialog.set(<PauseDialog group={group} isPaused={isPaused} />),
  };
}

/** For `TOPIC-PARTITION@OFFSET`. A job can outlast its record. */
function namedEntries(typed: string, { topics, queues }: Names): Entry[] {
  const place = parsePlace(typed);
  if (place === undefined || !topics.includes(place.topic)) return [];
  const isJob = queues.some((queue) => queue.topics.includes(place.topic));
  return [
    ...(isJob ? [to(`Job ${typed}`, 'Its state', link('find-jobs', { text: typed }))] : []),
    to(`Record ${typed}`, 'Messages', recordLink(place, place.offset)),
  ];
}

function searches(text: string, { queues }: Names): Entry[] {
  return [
    ...(queues.length > 0
      ? [to(`Find jobs with the key or id “${text}”`, 'All queues', link('find-jobs', { text }))]
      : []),
    to(`Find messages with “${text}”`, 'Choose a topic', link('messages', { text })),
  ];
}
