import type { ComponentChildren } from 'preact';
import type { Word } from '../../../std/command-text.ts';
import { duration, short } from '../../format.ts';
import { groupLink, topicLink } from '../../links.ts';
import type { MirrorGroupRow, MirrorRow } from '../../views/mirror-view.ts';
import { Command } from '../parts/command.tsx';
import { Dialog, dialog } from '../parts/dialog.tsx';
import { Bar, type Level, Mark, Name } from '../parts/marks.tsx';
import type { Column } from '../parts/table.tsx';

export const CONDITIONS: Readonly<Record<MirrorRow['condition'], readonly [text: string, level: Level]>> = {
  stopped: ['Stopped', 'act'],
  rejected: ['Not mirrored', 'act'],
  silent: ['No report', 'act'],
  late: ['Late records', 'act'],
  'held-up': ['Held up', 'watch'],
  unknown: ['Lag unknown', 'watch'],
  copying: ['Copying', 'fine'],
  following: ['Following', 'fine'],
  promoted: ['Promoted', 'fine'],
};
const GROUP_STATES: Readonly<Record<MirrorGroupRow['state'], string>> = {
  following: 'Awaits promotion',
  promoting: 'Promotion begun',
  promoted: 'Promoted',
  rejected: 'Not mirrored',
};

export const TOPICS: readonly Column<MirrorRow>[] = [
  {
    title: 'Topic',
    cell: ({ name, hasPage, source }) => (
      <>
        <Name text={name} {...(hasPage && { href: topicLink(name) })} />
        {source && <small class="under for-w nw">from {source}</small>}
      </>
    ),
    sortBy: ({ name }) => name,
  },
  {
    title: 'Source',
    class: 'w',
    cell: ({ source }) => (
      <span class="under nw" title={source}>
        {source || '–'}
      </span>
    ),
  },
  {
    title: 'State',
    cell: (row) => (
      <>
        {stateCell(row)}
        {row.state !== 'rejected' && (
          <small class="under for-m">
            {row.state === 'following' ? 'Lag' : 'Late'}: {lagText(row)}
            {row.lag !== 0 && row.lagMs !== null && `, ${duration(row.lagMs, 1)}`}
          </small>
        )}
      </>
    ),
    sortBy: ({ condition }) => -Object.keys(CONDITIONS).indexOf(condition),
  },
  { title: 'Offset lag', class: 'r m', width: 96, cell: inState('following', lagText), sortBy: ({ lag }) => lag ?? -1 },
  {
    title: 'Behind',
    class: 'r m',
    width: 96,
    cell: inState('following', ({ lagMs }) => (lagMs === null ? 'unknown' : duration(lagMs))),
    sortBy: ({ lagMs }) => lagMs ?? -1,
  },
  { title: 'Late records', class: 'r m', width: 104, cell: inState('promoted', lagText) },
  {
    title: '',
    class: 'r',
    width: 88,
    cell: ({ name, state }) =>
      state === 'following' && (
        <Promote name={name} words={[{ operand: name }]}>
          Stop the topic's producers on the source, and run this. It waits for the last records. Then start them here.
        </Promote>
      ),
  },
];

export const GROUPS: readonly Column<MirrorGroupRow>[] = [
  {
    title: 'Group',
    cell: ({ group, hasPage }) => <Name text={group} {...(hasPage && { href: groupLink(group) })} />,
    sortBy: ({ group }) => group,
  },
  {
    title: 'State',
    class: 'wrap',
    cell: ({ state, problem }) => (
      <>
        {problem && <Mark level={problem.isFinal ? 'act' : 'watch'} />}
        {GROUP_STATES[state]}
        {problem && state !== 'rejected' && ', offsets not copied'}
      </>
    ),
    sortBy: ({ state }) => state,
  },
  {
    title: '',
    class: 'r',
    width: 88,
    cell: ({ group, state }) =>
      (state === 'following' || state === 'promoting') && (
        <Promote name={group} words={['--group', group]}>
          Stop the group's consumers on the source, and run this. They then go on here at the same offsets.
        </Promote>
      ),
  },
];

function inState(state: MirrorRow['state'], text: (row: MirrorRow) => string): (row: MirrorRow) => string {
  return (row) => (row.state === state ? text(row) : '–');
}

function lagText({ lag }: MirrorRow): string {
  return lag === null ? 'unknown' : short(lag);
}

function stateCell({ name, condition, lag, total }: MirrorRow) {
  const [text, level] = CONDITIONS[condition];
  if (condition !== 'copying')
    return (
      <span class={`${level}-t`}>
        {level !== 'fine' && <Mark level={level} />}
        {text}
      </span>
    );
  const percent = Math.max(0, Math.floor((100 * (total - lag!)) / total));
  return (
    <span class="gauge" role="progressbar" aria-label={`Copy of ${name}`} aria-valuenow={percent}>
      <Bar share={percent / 100} />
      {percent}%
    </span>
  );
}

/** Only shows the command, so a read-only console has it too. */
function Promote({ name, words, children }: { name: string; words: readonly Word[]; children: ComponentChildren }) {
  const opens = (
    <Dialog
      title={
        <>
          Promote <code>{name}</code>
        </>
      }
      cancel="Close"
    >
      <div class="fields">
        <p>{children}</p>
        <Command words={['mirror', 'promote', ...words]} />
        <p class="note">
          The console has no access to the source. If that needs TLS or SASL, add <code class="nw">--from</code> and{' '}
          <code class="nw">--from-config</code>.
        </p>
      </div>
    </Dialog>
  );
  return (
    <button type="button" class="l" aria-label={`Promote ${name}`} onClick={() => dialog.set(opens)}>
      Promote…
    </button>
  );
}
